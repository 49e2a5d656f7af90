/*
 * report.h - the messages between members outside the log. They describe a status and never contain a decision.
 *
 * A report replaces the previous one of its sender, and belongs to one start of the sender's daemon (start_no). The
 * receiver decides how long it trusts a report, and counts the age from receipt. Reports go to all members, at
 * intervals and after every change, so a new leader gets them without asking. Lease messages are separate, because they
 * carry the number of the renewal (G1).
 */
#ifndef RAFTMGR_REPORT_H
#define RAFTMGR_REPORT_H

#include "core/instance.h"
#include "core/logins.h"
#include "core/reach.h"
#include "core/releases.h"
#include "core/traits.h"
#include "core/value_check.h"

/* How far a member has come under a FENCE that it has applied (R4, R5). */
struct fence_report {
    struct token token; /* of the fence, or the token reserved for the switchover; 0: nothing reported */
    bool stopped;       /* the old primary: no PostgreSQL process is left, lease and pending actions given up */
    bool clean;         /* stopped by a fast shutdown, and the shutdown checkpoint ends at `end` */
    bool data;          /* detached for good, and timeline and end below are the end of WAL on disk */
    struct directory_id directory;
    struct timeline timeline;
    struct lsn end;
    bool grants_over; /* voter: all its grants have ended, including forgotten ones */
};

enum trouble {
    TROUBLE_NONE = 0,
    TROUBLE_STOPPED = 1,   /* primary: PostgreSQL died while the daemon watched */
    TROUBLE_DOWN = 2,      /* primary: the daemon started and found it stopped */
    TROUBLE_HUNG = 3,      /* primary: its postmaster or a commit hangs */
    TROUBLE_READ_ONLY = 4, /* primary: cannot write */
    TROUBLE_GIVING_UP = 5, /* primary: no majority renews the lease */
    TROUBLE_FAILED = 6,    /* winner: the promotion failed */
    TROUBLE_NO_SPACE = 7,  /* primary, standby: no room in the data directory */
    TROUBLE_NO_XIDS = 8,   /* primary: it refuses writes until VACUUM has set transaction IDs free */
    TROUBLE_UNHEARD = 9,   /* primary: no client can connect, and no restart helps. In format 1: READ_ONLY */
};

/* Whether parameters of PostgreSQL wait for a restart. */
enum restart_need {
    RESTART_NOT_NEEDED = 0,
    RESTART_NEEDED = 1,
    /* Primary: a lowered parameter that standbys need as high as it is here. A switchover would keep its old value. */
    RESTART_IN_PLACE = 2,
};

/* What a voter remembers of the lease holder's position: the newest report that it has granted (lag_limit.h). */
struct reported_lsn {
    struct token token; /* of that holder */
    bool known; /* this voter has granted no renewal with a newer report than `lsn`, not even before a restart */
    uint64_t start_no;
    uint64_t round;
    struct lsn lsn;    /* 0: no renewal has reported a position */
    uint64_t voted_at; /* not sent. config_version by which it got its vote, if `known` rests on that alone */
};

struct report {
    int32_t node_id;
    uint64_t raft_id;
    uint64_t start_no;
    uint64_t applied;   /* cluster version applied */
    struct token token; /* current token of the applied state */
    bool hello;         /* its own HELLO is applied */
    bool leads;         /* it leads the Raft group */
    int32_t fetch_node; /* leader: this member must receive WAL from fetch_from under `token` (R28); 0: none */
    int32_t fetch_from;
    bool want_primary_data; /* leader: the standbys' reports do not meet the requirements under `token` (G3) */

    enum pg_state pg_state;
    bool pg_answering;
    bool pg_from_files;  /* no session answers: `end` is a lower bound, and a primary cannot show its walsenders */
    bool pg_was_primary; /* it runs or last ran as a primary; if STOPPED, it can be started in place */
    bool pg_needs_wal;   /* after a rewind: it does not start without WAL of another node */
    struct directory_id directory;
    uint64_t system_identifier;
    uint32_t version_number;
    struct timeline timeline;
    struct history history;
    struct lsn end;
    struct stored_wal stored;
    struct lsn replayed;
    bool receiver_streaming;
    int32_t upstream; /* node id that its settings name; 0: none */
    int64_t replay_lag_us;
    bool timeline_unknown;     /* its WAL is of a timeline that its applied state does not know yet (R26) */
    bool following;            /* its settings name the current primary under the current token */
    bool checkpointed;         /* primary: its control file has a checkpoint of its timeline, which pg_rewind needs */
    bool failover_slots;       /* primary: standbys copy its logical failover slots */
    char lost_slot[NAME_SIZE]; /* primary: a logical slot that a failover would lose; "": none */

    enum trouble trouble;
    bool leaving; /* the daemon stops, PostgreSQL and guard go on: it may be back before the lease ends */
    bool lease_valid;
    int64_t lease_left_us;
    bool guard_armed;
    int64_t lease_length_us;      /* of the last renewal */
    uint64_t lease_config;        /* config_version of the last renewal */
    uint64_t requirement_settled; /* newest requirement version that is fully in effect on this primary (R1) */
    uint32_t walsender_count;     /* primary: its standbys' connections */
    struct {
        int32_t node_id;
        bool streaming;
        bool hangs; /* see node_walsender_hangs() */
        bool synchronous;
        struct lsn flushed;
    } walsenders[MEMBERS_MAX];

    struct reported_lsn reported_lsn; /* voter: how far the lease holder had come */
    int64_t primary_seen_us;          /* age of the last renewal by a healthy primary of the current token; -1: never */
    struct fence_report fence;
    enum restart_need restart_need;
    int64_t server_started_us; /* wall clock of its host: tells one start of the server from another; 0: unknown */
    enum act_kind acting;      /* the action that runs on its PostgreSQL */
    char waiting[TEXT_SIZE];   /* what the node waits for, for people */
    int32_t daemon_pid;
    struct reach reach;
    uint64_t trials_wanted; /* the newest round of trial connections that a switchover has asked for, */
    uint64_t trials_done;   /* and the newest one that `problems` shows (member/upstreams.c) */

    /* Format 2: zero in the reports of older programs. */
    struct release release;
    struct wal_report wal;
    struct login_report logins;
    enum module_state module;
    struct trait_report traits;
    struct value_check check;
    struct problems problems; /* the last field: see report_size() */
};

/* How many bytes of a report are in use. Most of the list of problems is not, and is neither cleared nor copied. */
static inline size_t report_size(const struct report *report)
{
    return offsetof(struct report, problems.list) + report->problems.count * sizeof report->problems.list[0];
}

/* The standby gets new WAL: by its server, or by raftmgrd in place of a delayed one. */
static inline bool report_receives(const struct report *report)
{
    return report->receiver_streaming || report->acting == ACT_RECEIVE;
}

struct lease_ask {
    struct token token;
    int32_t node_id;
    uint64_t start_no; /* start number of the holder's daemon */
    uint64_t round;
    int64_t length_us;
    struct lsn lsn; /* from lag_limit_report(): the lag limit of `durability = async` needs it */
    bool healthy;   /* PostgreSQL runs and answers, not only the daemon */
};

struct lease_reply {
    int32_t node_id; /* voter */
    uint64_t start_no;
    uint64_t round;
    bool granted;
    struct token token; /* the voter's current token */
};

enum message_kind {
    MESSAGE_REPORT = 1,
    MESSAGE_LEASE_ASK = 2,
    MESSAGE_LEASE_REPLY = 3,
    MESSAGE_FORWARD = 4,
    /* Goes before each report of format 1, which cannot name its program. Version 0.1.0 drops it without a word. */
    MESSAGE_RELEASE = 5,
};

struct message {
    enum message_kind kind;
    uint32_t format; /* in which it is written */
    union {
        struct report report;
        struct lease_ask ask;
        struct lease_reply reply;
        struct {
            uint32_t length; /* an encoded command, to be proposed by the leader as it is */
            uint8_t bytes[8192];
        } forward;
        struct {
            uint64_t start_no;
            struct release release;
        } named;
    };
};

#endif
