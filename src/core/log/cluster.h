/*
 * cluster.h - the agreed state of the cluster, and lookups in it.
 *
 * Only commands of the log change this state (apply.h), so every member has the same state after the same entry.
 */
#ifndef RAFTMGR_CORE_LOG_CLUSTER_H
#define RAFTMGR_CORE_LOG_CLUSTER_H

#include "base/text.h"
#include "core/log/following.h"
#include "core/log/format.h"
#include "core/log/left.h"
#include "core/log/override.h"
#include "core/log/records.h"
#include "core/log/requirement.h"
#include "core/log/schedule.h"
#include "core/log/slot_list.h"
#include "core/log/timelines.h"
#include "core/log/trail.h"
#include "core/settings/common_settings.h"
#include "core/settings/policy.h"
#include "core/settings/shared_parameters.h"
#include "core/trust/password.h"

#define REQUIREMENTS_MAX 2 /* the current one and one older (R1) */
#define VOTERS_MIN 3       /* the number of voters does not fall below this by itself */
#define REMOVED_MAX 16     /* removed members whose slots the servers still drop */

enum primary_phase {
    PRIMARY_NONE = 0,
    PRIMARY_ELECTED = 1, /* ELECT is committed, the promotion is not reported yet */
    PRIMARY_ACTIVE = 2,
};

struct primary {
    int32_t node_id;
    enum primary_phase phase;
    struct directory_id directory;
    struct token token;
    struct timeline timeline;      /* reserved by ELECT; at first the founder's */
    struct timeline from_timeline; /* ELECT: timeline of the winner's last record */
    struct lsn position;           /* ELECT: the winner must have all WAL up to here before it promotes */
    uint64_t permitted_at;         /* cluster version of the ELECT, RESTART or FOUND that permits a start */
    int64_t since_us;              /* wall clock of the proposer: for people */
};

/* OPERATION_FOLLOW, from format 6 on, lasts as long as the cluster follows a source (following.h). */
enum operation_kind { OPERATION_NONE = 0, OPERATION_FAILOVER = 1, OPERATION_SWITCHOVER = 2, OPERATION_FOLLOW = 3 };

struct operation {
    enum operation_kind kind;
    int32_t from; /* node id of the primary that is replaced */
    int32_t to;   /* SWITCHOVER: the wanted successor */
    uint64_t at;  /* cluster version when it began */
    uint32_t timeout_ms;
    int64_t since_us;
    char reason[TEXT_SIZE];
    struct overrides overrides;
};

/* PAUSE_ENDING: unpaused, but the primary has not reported yet that its guard is armed. */
enum pause_state { PAUSE_OFF = 0, PAUSE_ON = 1, PAUSE_ENDING = 2 };

struct cluster {
    uint64_t cluster_id; /* 0: not founded */
    uint64_t system_identifier;
    uint32_t epoch;
    uint32_t format;         /* of commands and snapshots, and of the rules (format.h); 0: not founded */
    uint64_t version;        /* counts every applied command, refused ones included */
    uint64_t config_version; /* version of the last change of the voters */
    uint64_t policy_version; /* version of the last change of the policy */
    uint64_t raft_id_last;   /* highest raft id given out */
    struct policy policy;
    uint32_t lease_max_ms; /* longest lease that may still be valid (R12) */
    uint32_t member_count;
    struct member members[MEMBERS_MAX];
    uint64_t removed_count; /* data nodes ever removed; the newest REMOVED_MAX are kept, number n at n % REMOVED_MAX */
    struct removed_member removed[REMOVED_MAX];
    struct token token; /* the current one; newer than primary.token while fenced */
    struct primary primary;
    uint64_t requirement_version; /* of the newest requirement */
    uint32_t requirement_count;
    struct requirement requirements[REQUIREMENTS_MAX]; /* oldest first; the last one is the newest */
    struct timeline timeline_max;                      /* highest that was given out or seen */
    struct timeline timeline_old; /* timelines up to here are older than `known_timelines`: each counts as given out */
    struct timeline timeline_before_epoch; /* the last one that was given out before this epoch; 0: the first epoch */
    uint32_t known_timeline_count;
    struct known_timeline
        known_timelines[KNOWN_TIMELINES_MAX]; /* oldest first; other numbers up to timeline_max are foreign (R36) */
    struct operation operation;
    enum pause_state pause;
    enum origin origin;
    uint64_t pause_version; /* of its last change: a command about an earlier pause is refused */
    struct shared_parameters shared;
    bool inherited_rules; /* format 3: its founding has taken over the rules of earlier clusters, so no others count */
    struct common_settings common;  /* format 3; a change raises policy_version */
    struct password_state password; /* format 3 */
    struct admissions admissions;
    struct schedule schedule;
    struct generation generation; /* format 3 */
    struct change change;         /* format 3 */
    struct drills drills;         /* format 4 */
    struct left_nodes left;       /* format 4 */
    struct log_key log_key;       /* format 3 */
    struct trail trail;           /* format 3 */
    struct following following;   /* format 6 */
    struct slot_list slots;       /* format 7 */
    uint64_t record_count; /* records ever written; the newest RECORDS_MAX are kept, record n at n % RECORDS_MAX */
    struct record records[RECORDS_MAX];
};

/* Find a member by one of its numbers, or by its name; NULL: none. Upper and lower case are equal in names, because
 * they are equal to PostgreSQL when it counts acknowledgements by application_name (R7). */
const struct member *cluster_member(const struct cluster *cluster, int32_t node_id);
const struct member *cluster_member_by_raft(const struct cluster *cluster, uint64_t raft_id);
const struct member *cluster_member_by_directory(const struct cluster *cluster, struct directory_id directory);
const struct member *cluster_member_by_name(const struct cluster *cluster, const char *name);

/* A durability requirement names the member's data directory: it may hold acknowledged commits that others lack. */
bool cluster_requires(const struct cluster *cluster, const struct member *member);

/* As a standby the member may confirm commits: it is neither delayed nor excluded by `nosync`. */
bool member_may_confirm(const struct member *member);

/* Copy the settings from the configuration file out of the member, and into it. */
void member_profile(const struct member *member, struct node_profile *ret_profile);
void member_take_profile(struct member *member, const struct node_profile *profile);

/* The name of the replication slot for this member's server, of size NAME_SIZE. It is "repmgr_slot_<node id>", as in
 * repmgr. After the node has joined again, "_<raft id>" follows, so that its old server cannot use the new slot. */
struct label member_slot(const struct member *member);
void slot_name(int32_t node_id, uint64_t slot_no, char *ret_slot);

/* A FENCE is applied, and no node has been elected under it yet. */
bool cluster_fenced(const struct cluster *cluster);
/* This node is the primary of the current token, elected or active. */
bool cluster_is_primary(const struct cluster *cluster, int32_t node_id);
/* The members that count for leases and fences, and how many of them make a majority. */
uint32_t cluster_voters(const struct cluster *cluster);
uint32_t cluster_majority(const struct cluster *cluster);
/* How many of these members (bits by index) should vote: an odd number, and at most voters_max. */
uint32_t cluster_voters_wanted(const struct cluster *cluster, uint32_t members);
/* The newest requirement; NULL before founding. */
const struct requirement *cluster_requirement(const struct cluster *cluster);
/* Durability is async, and no other requirement is in force any more: the lag limit applies (R33). */
bool cluster_is_async(const struct cluster *cluster);

/* The two things that other folders need to know of a state's format. How many logical slots its list can hold: */
static inline uint32_t cluster_slot_capacity(const struct cluster *cluster)
{
    return slot_list_capacity(cluster->format);
}

/* The daemons that wrote it left a note when they applied a pause (unguarded.h). Before format 3 they left none. */
static inline bool cluster_has_pause_notes(const struct cluster *cluster)
{
    return cluster->format >= 3;
}

#endif
