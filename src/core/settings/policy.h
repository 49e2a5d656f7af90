/*
 * policy.h - the settings of the cluster. They are kept in the log. Their first values come from the founder's file,
 * and later only `rmctl config set` changes them. Bounds and defaults are in core/settings/settings.def.
 */
#ifndef RAFTMGR_POLICY_H
#define RAFTMGR_POLICY_H

#include "base/base.h"

#define LEASE_MS_MAX 120000 /* the upper bound of lease_ttl, and of the long lease of a daemon that ends */

#define STALL_MS_DEFAULT 20000 /* of stall_timeout, and its only value before format 4 */

enum durability { DURABILITY_ASYNC = 0, DURABILITY_QUORUM = 1, DURABILITY_STRICT = 2 };
enum start_alone { START_ALONE_ASK = 0, START_ALONE_YES = 1 };
enum synchronous_locations { SYNCHRONOUS_ANY = 0, SYNCHRONOUS_OTHER = 1 };
enum fence_wait { FENCE_WAIT_LEASE = 0, FENCE_WAIT_NONE = 1 };
enum restart_after_update { UPDATE_RESTART_NEEDED = 0, UPDATE_RESTART_ALWAYS = 1, UPDATE_RESTART_OFF = 2 };
/* See core/log/compatibility.h. Format 5 has only the first two. */
enum compatibility {
    COMPATIBILITY_0_5 = 0,         /* the value "0.4", which is the default of 0.5.0 */
    COMPATIBILITY_0_3_AND_0_5 = 1, /* the value "0.3", as 0.5.0 understands it */
    COMPATIBILITY_0_4 = 2,
    COMPATIBILITY_0_3 = 3,
    COMPATIBILITY_0_6 = 4,
};

struct policy {
    uint32_t failure_timeout_ms;
    uint32_t stall_timeout_ms;
    uint32_t lease_ttl_ms;
    uint32_t guard_kill_time_ms;
    uint32_t raft_election_timeout_ms;
    uint32_t raft_heartbeat_ms;
    uint32_t primary_start_timeout_ms; /* 0: fail over at once where a synchronous standby is ready */
    uint32_t durability;               /* enum durability */
    uint32_t synchronous_count;
    uint32_t synchronous_locations; /* enum synchronous_locations */
    uint64_t maximum_lag_on_failover_bytes;
    uint32_t fence_wait; /* enum fence_wait */
    uint32_t voters_max; /* odd */
    uint32_t voter_replace_after_ms;
    uint32_t start_alone; /* enum start_alone */
    /* Format 5. */
    uint32_t restart_after_update; /* enum restart_after_update */
    uint32_t compatibility;        /* enum compatibility */
};

/* So long a server or daemon may stall on a host that answers. It gets no less time than a silent host. */
static inline int64_t policy_stall_us(const struct policy *policy)
{
    uint32_t ms = policy->stall_timeout_ms;

    return (int64_t)(ms > policy->failure_timeout_ms ? ms : policy->failure_timeout_ms) * 1000;
}

/* The limit of all starts of a primary's server together. */
static inline int64_t policy_start_us(const struct policy *policy)
{
    return (int64_t)policy->primary_start_timeout_ms * 1000 + policy_stall_us(policy);
}

#endif
