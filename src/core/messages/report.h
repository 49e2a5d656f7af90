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

#include "core/messages/contact_report.h"
#include "core/messages/reach.h"
#include "core/messages/releases.h"
#include "core/messages/report_parts.h"
#include "core/messages/underway.h"
#include "core/messages/warm_report.h"
#include "core/problems/hindrance.h"
#include "core/problems/logins.h"
#include "core/problems/traits.h"
#include "core/server/instance.h"
#include "core/settings/common_settings.h"
#include "core/settings/value_check.h"
#include "core/trust/password.h"
#include "core/wal/source.h"
#include "core/wal/tail.h"
#include "core/wal/wal_record.h"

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
    bool want_primary_data; /* leader: the standbys lack WAL that only the old primary has, under `token` (G3, G5) */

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
    enum binaries binaries;
    int64_t server_started_us; /* wall clock of its host: tells one start of the server from another; 0: unknown */
    enum act_kind acting;      /* the action that runs on its PostgreSQL */
    char waiting[TEXT_SIZE];   /* what the node waits for, for people */
    int32_t daemon_pid;
    struct reach reach;
    uint64_t trials_wanted; /* the newest round of trial connections that a switchover has asked for, */
    bool prepares_stop;     /* ACT_STOP has not told the server to shut down yet, so clients still commit */
    bool watched;           /* somebody has just looked at the status on this member */
    bool checks_put_off;    /* its comparisons are older than usual, because nobody has looked (member/watched.c) */
    bool stream_unproved;   /* receiver_streaming may only show an attempt to connect */
    bool closed;            /* primary: it has been started in place, and admits no client yet (R22) */
    uint64_t trials_done;   /* and the newest one that `problems` shows (member/upstreams.c) */

    struct release release;
    struct login_report logins;
    enum module_state module;
    struct trait_report traits;
    struct value_check check;
    bool restarts; /* its server is down, because an operator restarts it */
    struct copy_status copy;
    struct service_report service;
    struct held_stop held_stop;
    struct common_report common;
    struct password_report password;
    bool notifies; /* it has an event_notification_command */
    struct underway underway;
    char work[TEXT_SIZE];       /* what its worker does, for people; "": nothing */
    uint64_t compared;          /* the version of the shared parameters that it has held against its server; 0: none */
    struct differing differing; /* those of them that are not in force */
    struct silence_report silence;
    struct timeline archived_on; /* the furthest archive mark of this timeline that it has heard of */
    struct lsn archived;
    bool leaderless; /* survivor_is_leaderless() */
    bool host_stops; /* its host shuts down */
    struct wal_check wal_check;
    struct contact_report contact;
    struct wait_report wait;
    struct comparison_report comparison;
    struct source_report source;
    struct warm_report warm;
    enum problem_name no_stream; /* what keeps a standby from streaming */
    struct wal_report wal;       /* These two are the last fields: see report_memory.h */
    struct problems problems;
};

/* The standby gets new WAL: by its server, or by raftmgrd in place of a delayed one. */
static inline bool report_receives(const struct report *report)
{
    return report->receiver_streaming || report->acting == ACT_RECEIVE;
}

/* The same for people. A standby whose raftmgrd has no session takes each attempt of its WAL receiver for a stream. */
static inline bool report_surely_receives(const struct report *report)
{
    return report_receives(report) && !report->stream_unproved;
}

/* Its server hangs, so the positions and the stream in the report are those from before. */
static inline bool report_hangs(const struct report *report)
{
    return (report->service.hindered & HINDERED(STALL)) != 0;
}

/* Its server lacks the files of a database. The report may be NULL. */
static inline bool report_lacks_database(const struct report *report)
{
    return report && problems_named(&report->problems, PROBLEM_DATABASE_FILES_MISSING);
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
    MESSAGE_TAIL = 6, /* 5 is not used */
};

struct message {
    enum message_kind kind;
    uint32_t format; /* in which it is written */
    union {
        struct report report;
        struct lease_ask ask;
        struct lease_reply reply;
        struct borrowed forward; /* an encoded command, to be proposed by the leader as it is */
        struct {
            struct tail_offer offer;
            struct borrowed pages;
        } tail;
    };
};

#endif
