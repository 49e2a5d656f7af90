/*
 * overview.h - all that this node knows about itself and the cluster, as plain values.
 *
 * Each output that shows the cluster reads this struct, such as the status object (status_json.c). overview_make()
 * fills it from the agreed state, the members' reports and the assessment. CONTRIBUTING.md says how to add a fact.
 *
 * Pointers are borrowed from the manager and the facts: an overview is valid until the manager's next turn. A number
 * that is not known is NOT_KNOWN, a text that is not known is NULL.
 */
#ifndef RAFTMGR_VIEW_OVERVIEW_H
#define RAFTMGR_VIEW_OVERVIEW_H

#include "core/assess/outlook.h"
#include "core/assess/slot_outlook.h"
#include "core/leader/upgrade.h"
#include "core/node/report/wal_report.h"
#include "core/problems/headline.h"
#include "view/notes.h"
#include "view/status.h"

#define NOT_KNOWN INT64_MIN
#define HISTORY_SHOWN 10

struct node_list {
    uint32_t count;
    int32_t node_ids[MEMBERS_MAX];
};

struct overview_raft {
    int32_t leader; /* 0: none */
    uint64_t term, commit_index, applied_index;
    struct node_list voters, learners;
    bool blocked; /* survivor_find_blocker() */
};

struct overview_primary {
    const struct primary *agreed;
    const char *name;
    const char *phase;
    int64_t since_ms;
};

/* The lease of the current token's holder. */
struct overview_lease {
    bool valid;
    int64_t left_ms;
    uint32_t grant_count;
    struct {
        int32_t node_id;
        bool granted;
        int64_t left_ms;
        const char *why; /* not granted */
    } grants[MEMBERS_MAX];
};

/* The guard of this node. */
struct overview_guard {
    bool armed;
    int64_t pid;
    int64_t kill_in_ms;
    const char *problem;
};

struct overview_member {
    const struct member *member; /* as agreed */
    const struct report *last;   /* its newest report; NULL: none */
    const struct report *report; /* `last` while it is current */
    int64_t age_ms;
    const char *role;
    bool former_primary; /* a standby by its role, but it is unreachable, and was last heard of as a primary */
    const char *state;   /* for people */
    const char *raft;
    bool active; /* as in the repmgr schema */
    char conninfo[CONNINFO_SIZE];

    /* Its PostgreSQL. All empty for a witness. */
    const char *pg;
    bool answering;
    int64_t timeline;
    struct lsn lsn;
    struct lsn replayed;    /* standby */
    int64_t server_version; /* server_version_num */
    int64_t lag_bytes, lag_ms;
    int32_t upstream;
    bool streaming;
    bool cascaded;        /* it streams from another standby */
    const char *attached; /* its connection, as its upstream sees it */
    bool synchronous;
    char slot[NAME_SIZE];
    bool replay_paused;

    int64_t daemon_pid;
    bool daemon_ended;       /* it has said so, and PostgreSQL may still run */
    int64_t primary_seen_ms; /* age of its last sign of a healthy primary */
    bool reaches_known;
    int32_t reaches_from;          /* this member has passed its list on; 0: it came directly */
    struct node_list reaches;      /* the members whose daemon answers it, and whose server accepts connections */
    const struct release *release; /* of its daemon, as last heard; NULL: not known */
    int64_t lease_left_ms;
    const char *action; /* what its daemon does with its PostgreSQL */
    struct notes problems;
};

struct overview_requirement {
    const struct requirement *agreed;
    struct node_list members;
    bool in_effect;
};

/* The failover, switchover, demotion or promotion in progress. */
struct overview_operation {
    const struct operation *agreed;
    const char *kind, *phase;
    int32_t from, node_id; /* the old primary and the target; 0: none */
    int64_t since_ms;
    int64_t deadline_ms;
    char waiting_for[NOTE_SIZE];
    struct notes why;
    bool needs_operator; /* it does not go on by itself */
};

/* A member with data, if the primary were lost now. */
struct overview_candidate {
    int32_t node_id;
    int64_t rank;      /* 1: the next primary; 0: it cannot be elected */
    const char *why;   /* it cannot be elected */
    const char *cache; /* warmth_state_name() */
    int64_t warm_percent;
};

struct overview_keys {
    bool certificates;        /* they take the place of keys */
    struct node_list lacking; /* a key of their own, or their name in their certificate */
    char weakness[NOTE_SIZE]; /* with the way out; "": none */
};

struct overview {
    const struct status_facts *facts;
    const struct cluster *cluster;
    enum standing standing;
    const char *waiting_for; /* what this node itself waits for */
    char waiting_text[NOTE_SIZE];
    struct advice waiting_advice;
    bool founded; /* without it, only this node's own parts are filled in */
    enum writes writes;
    struct write_verdict verdict;
    int64_t cut_off_ms;    /* how long it has known no Raft leader; NOT_KNOWN: it takes part */
    struct notes problems; /* of the cluster as a whole */
    struct notes notes;    /* what a change of the primary would change, and may be meant so */
    struct overview_raft raft;
    struct overview_primary primary; /* agreed is NULL: there is none */
    struct overview_lease lease;
    struct overview_guard guard;
    uint32_t member_count; /* in the order of node ids */
    struct overview_member members[MEMBERS_MAX];
    uint32_t requirement_count; /* newest first */
    struct overview_requirement requirements[REQUIREMENTS_MAX];
    struct overview_operation operation; /* agreed is NULL: nothing is in progress */
    bool takes_part;                     /* its HELLO is applied: without it, candidates and outlook are not known */
    uint32_t candidate_count;
    struct overview_candidate candidates[MEMBERS_MAX];
    bool survives_one_more;
    char survives_caveat[TEXT_SIZE];     /* it does, but the next primary has this flaw; "": it has none */
    char survives_why[OUTLOOK_WHY_SIZE]; /* it does not */
    int64_t crash_failover_ms;           /* this and the next two: see struct outlook_time. NOT_KNOWN in place of -1 */
    int64_t host_failover_ms;
    uint64_t failover_replay_bytes;
    char lost_slot[NAME_SIZE]; /* a logical slot that a failover would lose; "": none */
    struct lost_slots lost_slots;
    struct slot_outlook logical_slots;
    bool awaits_slot; /* survives_one_more is false only because a logical slot is being copied */
    struct overview_keys keys;
    struct upgrade upgrade;
    char upgrade_waits_for[NOTE_SIZE]; /* "": no upgrade is under way */
    uint32_t history_count;            /* newest first */
    const struct record *history[HISTORY_SHOWN];
};

void overview_make(const struct status_facts *facts, struct overview *ret);
/* What this node itself waits for, and the way out; NULL: nothing. The text may be in ret_text. */
const char *overview_waiting_for(const struct status_facts *facts, char ret_text[NOTE_SIZE], struct advice *ret_advice);

/* Node id of the standby that would be elected if the primary were lost now. With a location: of the best standby
 * there. NULL: at any location. 0: none. */
int32_t overview_next_primary(const struct overview *overview, const char *location);

/* The verdict on the cluster. */
struct headline overview_headline(const struct overview *overview);

#endif
