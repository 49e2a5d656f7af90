/*
 * logical.h - what a member does for logical replication slots (proof.md, G12).
 *
 * PostgreSQL copies the slots to the standbys, or before version 17 the extension pg_failover_slots does. raftmgr
 * decides when the copying runs, and for which standbys the consumers wait.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_LOGICAL_H
#define RAFTMGR_CORE_NODE_STATE_LOGICAL_H

#include "core/types.h"

#define NAMED_SLOTS 8 /* of a server with many slots, so many get their own problem of each kind (slot_tally.h) */

struct logical_memory {
    /* On the primary. */
    uint64_t loaded_version; /* of the list of slots whose awaited standbys are in effect; 0: none */
    struct lsn loaded_end;   /* the end of WAL in a later status query; 0: there was none yet */
    int64_t streamed_at_us;  /* when an awaited standby was last seen to stream */
    struct token elected;    /* the last election of this node that this daemon has seen happen */
    /* On a standby. */
    struct lsn attached_at;   /* the primary's end of WAL when the running server began to stream; 0: it has not */
    uint64_t missing;         /* a digest of the slots that have a consumer but no copy here; 0: there are none */
    int64_t missing_since_us; /* when that digest last changed */
    uint64_t behind;          /* a digest of the lagging copy that has stood still longest; 0: none lags */
    int64_t behind_since_us;  /* when that digest last changed */
    uint64_t woken_for;       /* logical_find_lag() when the copying process was last woken */
};

#endif
