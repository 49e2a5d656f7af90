/* profile.h - the shape of a simulated cluster, and which faults it meets. */
#ifndef RAFTMGR_TESTS_SIM_PROFILE_H
#define RAFTMGR_TESTS_SIM_PROFILE_H

#include "core/node/decide.h"

#define HOSTS_MAX 8 /* seven, and a machine that is no member any more */

/* Decided by the seed for the whole run. */
struct profile {
    uint32_t hosts, data;
    enum rejoin rejoin;
    struct policy policy;
    uint32_t faults;          /* classes by bit, fault.c */
    int64_t every_us;         /* mean time between faults; 0: none */
    uint32_t strike_permille; /* how often a critical moment of the protocol causes a fault */
    int64_t early_us;         /* faults begin here even if the cluster is not complete; 0: when it is */
    uint64_t snapshot_every;
    uint32_t fast_link_us;
    bool speaks, pauses;                       /* an operator, override.c */
    struct replication replication[HOSTS_MAX]; /* nosync and delayed members */
    bool barred[HOSTS_MAX], manual[HOSTS_MAX]; /* priority = 0, and failover = manual */
    char locations[HOSTS_MAX][NAME_SIZE];      /* "": the default */
    int64_t distance_us[HOSTS_MAX][HOSTS_MAX]; /* how long a message is under way between them, one way */
    int64_t farthest_us;                       /* the longest of these */
};

#endif
