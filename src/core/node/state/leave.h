/*
 * leave.h - the primary's daemon ends in good order, and its successor gets time to start (G1.10).
 *
 * The daemon first raises lease_max through the log. Then it takes one long lease, gives the guard that deadline, and
 * ends. Its successor takes an ordinary lease, moves the deadline back, and lowers lease_max again.
 *
 * Format 1 has no command that raises lease_max alone. There the daemon raises lease_ttl and sets it back at once.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_LEAVE_H
#define RAFTMGR_CORE_NODE_STATE_LEAVE_H

#include "core/log/cluster.h"

#define LEAVE_PATIENCE_US INT64_C(1500000) /* then the daemon ends with the lease that it has */

struct leave {
    int64_t until_us;        /* the daemon ends then at the latest */
    uint32_t lease_ms;       /* the long lease that it wants; 0: none. It never wants a short one again */
    uint64_t policy_version; /* when it was told to end */
    uint64_t hello_at;       /* the cluster's version with the HELLO of this start */
    uint64_t raised_at;      /* format 1: the policy_version with which a daemon has raised lease_ttl, */
    uint32_t usual_ms;       /* and lease_ttl without that */
};

static inline bool leave_is_raised(const struct leave *leave, const struct cluster *cluster)
{
    return leave->raised_at != 0 && leave->raised_at == cluster->policy_version;
}

/* Other daemons recognise the command by this very text, so it belongs to format 1. */
#define LEAVE_RAISED_TEXT "lease_ttl is raised for a moment, because the primary's raftmgrd stops"
#define LEAVE_RESTORED_TEXT "lease_ttl is set back"

#endif
