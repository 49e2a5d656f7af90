/* warmth.h - what this member's report says of hot pages (core/host/warmth.h). The manager only passes it on. */
#ifndef RAFTMGR_MEMBER_WARMTH_H
#define RAFTMGR_MEMBER_WARMTH_H

#include "member/manager.h"

/* Sets all but `awaits`. Returns whether that is a change. */
bool manager_warmth(struct manager *manager, const struct warm_report *warm);
/* A switchover waits for this member's cache. That lasts for a moment, so call it in each step. True: it is new. */
bool manager_await_warmth(struct manager *manager, const struct member *target, int64_t now_us);
struct warm_report manager_warm_report(const struct manager *manager, int64_t now_us);

#endif
