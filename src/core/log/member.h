/* member.h - what the agreed state says about one member. */
#ifndef RAFTMGR_CORE_LOG_MEMBER_H
#define RAFTMGR_CORE_LOG_MEMBER_H

#include "core/log/change.h"
#include "core/log/keys.h"
#include "core/log/preserved.h"
#include "core/log/reinit.h"

#define APPLY_DELAY_MAX_MS INT32_MAX /* PostgreSQL's limit */

enum vote_wish { VOTE_AUTOMATIC = 0, VOTE_VOTER = 1, VOTE_LEARNER = 2 }; /* the setting `vote` */

/* What a member receives and confirms: of the WAL while it is a standby, and of the Raft log. */
struct replication {
    bool nosync;             /* it never confirms commits */
    bool noloadbalance;      /* format 5: as a standby, it is not offered to clients for reads */
    uint32_t apply_delay_ms; /* it replays commits so much later (recovery_min_apply_delay); 0: at once */
    int32_t upstream;        /* the standby that it streams from when that is possible; 0: always the primary */
    enum vote_wish vote;
};

/* Settings from a member's configuration file that the cluster must know. Its daemon reports them at each start. */
struct node_profile {
    int32_t priority;
    bool manual;
    struct replication replication;
    char address[ADDRESS_SIZE];
    char conninfo[CONNINFO_SIZE];
    char location[NAME_SIZE];
    char replication_user[NAME_SIZE];
    char config_file[PATH_SIZE];
};

/* Settings of a member that an operator may change for the whole cluster (MEMBER_SET). */
enum member_setting {
    MEMBER_SET_PRIORITY = 1,
    MEMBER_SET_FAILOVER = 2,
    MEMBER_SET_LOCATION = 4,
    MEMBER_SET_NOSYNC = 8,
    MEMBER_SET_APPLY_DELAY = 16,
    MEMBER_SET_UPSTREAM = 32,
    MEMBER_SET_VOTE = 64,
    MEMBER_SET_ADDRESS = 128,
    MEMBER_SET_ALL_OF_4 = 255, /* what the formats up to 4 can hold */
    MEMBER_SET_NOLOADBALANCE = 256,
    MEMBER_SET_ALL = 511,
    MEMBER_SET_LASTING = MEMBER_SET_ALL & ~MEMBER_SET_ADDRESS,
    MEMBER_SET_OF_WITNESS = MEMBER_SET_LOCATION | MEMBER_SET_VOTE | MEMBER_SET_ADDRESS,
};

/* The lasting ones of these settings. */
struct member_values {
    uint64_t raft_id;
    uint32_t which; /* enum member_setting, combined; the other values do not count */
    int32_t priority;
    bool manual;
    struct replication replication;
    char location[NAME_SIZE];
};

struct member {
    int32_t node_id;
    uint64_t raft_id;
    enum node_kind kind;
    int32_t priority;   /* 0: never elected */
    bool voter;         /* counts for leases and fences */
    bool registered;    /* may be elected, has a row in repmgr.nodes */
    bool manual;        /* becomes primary only by a switchover (failover=manual) */
    bool nominated;     /* may be elected until this failover ends, despite `manual` and `priority` (NOMINATE) */
    bool written_off;   /* its data does not count any more, until it has another data directory (WRITE_OFF) */
    bool being_removed; /* it loses its duties one by one, and then its place in the cluster (REMOVE) */
    bool disconnected;  /* the last event about its replication connection says so (CONNECTION); no decision uses it */
    bool detached;      /* as the primary of the present pause, it leaves raftmgr's care (DETACH) */
    struct replication replication;
    char name[NAME_SIZE];
    char address[ADDRESS_SIZE]; /* host:port of its daemon */
    char conninfo[CONNINFO_SIZE];
    char location[NAME_SIZE];
    char replication_user[NAME_SIZE];
    char config_file[PATH_SIZE];
    struct directory_id directory; /* its data directory; 0: none, or unknown */
    uint64_t start_no;             /* of its last HELLO; 0: none yet */
    uint64_t slot_no;              /* a part of its slot's name: see member_slot(); 0: none */
    uint32_t set_by_operator;      /* enum member_setting, combined: the file does not change these */
    uint64_t set_version;          /* of the last MEMBER_SET; 0: none */
    uint32_t given_back;           /* format 3: settings that wait for the values of its file (rules_settings.c) */
    struct member_keys keys;
    struct reinit reinit;
    struct part part;           /* format 3 */
    struct directory_id kept;   /* format 4: see member_keeps_commits() */
    struct preserved preserved; /* format 5 */
};

/* Status and Nagios know the problem of such a member by these words. */
#define COMMITS_LOST "has confirmed commits that the primary lacks"
#define KEEPS_COMMITS COMMITS_LOST ", and keeps them: copy what you need from it, then " RUN_REINIT

/* Its present data directory has confirmed commits that the primary lacks (KEEP), and no operator has given it up. */
static inline bool member_keeps_commits(const struct member *member)
{
    return member->kept.no != 0 && member->kept.no == member->directory.no && !member->written_off;
}

/* It can become the Raft leader. */
static inline bool member_may_lead(const struct member *member)
{
    return member->voter && !member->keys.untrusted;
}

/* All its values, with `which` for those that an operator has set. */
struct member_values member_values_of(const struct member *member);
void member_take_values(struct member *member, const struct member_values *values);

/* A data node that was removed from the cluster. Its replication slot is dropped. */
struct removed_member {
    int32_t node_id;
    uint64_t slot_no;
};

#endif
