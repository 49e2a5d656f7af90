/*
 * flaps.h - a standby for which commits have waited in vain must prove itself before they wait for it again.
 *
 * After a silence its connection still looks alive, though it may carry nothing for seconds. So the standby first
 * confirms the WAL that the primary had at its return. After each further loss it also has to stay for longer.
 */
#ifndef RAFTMGR_CORE_LEADER_FLAPS_H
#define RAFTMGR_CORE_LEADER_FLAPS_H

#include "core/assess/assess.h"

struct flaps {
    uint64_t raft_id;   /* whose they are, */
    struct token token; /* and under which primary */
    uint32_t losses;    /* each soon after the return before */
    bool silent;        /* the primary has its connection, and gets no replies */
    int64_t back_at_us; /* since when it replies again; 0: it does not */
    struct lsn owed;    /* the primary's end of WAL at that time */
};

/* Takes in the primary's report. Returns whether this member is still on probation. */
bool flaps_observe(struct flaps *flaps, const struct cluster *cluster, const struct member *member,
                   const struct report *primary, int64_t now_us);

#endif
