/*
 * leave.h - the primary's daemon ends in good order, and its successor gets time to start (G1.10).
 *
 * The daemon first raises lease_max through the log. Then it takes one long lease, gives the guard that deadline, and
 * ends. Its successor takes an ordinary lease, moves the deadline back, and lowers lease_max again.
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
};

#endif
