/* sight.h - the facts of a manager, as the rules of core/operate take them. */
#ifndef RAFTMGR_MEMBER_SIGHT_H
#define RAFTMGR_MEMBER_SIGHT_H

#include "core/operate/sight.h"
#include "member/manager.h"

/* It points into the manager, and is true until the next event. */
struct sight manager_sight(const struct manager *manager, int64_t now_us);

#endif
