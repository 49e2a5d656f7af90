/* refusals.h - tells the log of callers that were refused, without flooding it. */
#ifndef RAFTMGR_DAEMON_COMMON_REFUSALS_H
#define RAFTMGR_DAEMON_COMMON_REFUSALS_H

#include "core/types.h"

#define REFUSALS_MAX 16 /* lines in a minute */

struct refusals {
    struct refusal {
        int64_t told_at_us; /* 0: the row is free */
        uint64_t raft_id;
        char reason[TEXT_SIZE];
    } told[REFUSALS_MAX];
};

/* Logs the refusal, unless the same one was logged within the last minute. raft_id: what the caller claims. */
void refusals_note(struct refusals *refusals, uint64_t raft_id, const char *reason, int64_t now_us);

#endif
