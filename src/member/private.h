/*
 * private.h - what a manager consists of. Only the files of this folder may include it (`make layers`). Tests do so to
 * set up a state, and the simulator's checkers to look inside.
 */
#ifndef RAFTMGR_MEMBER_PRIVATE_H
#define RAFTMGR_MEMBER_PRIVATE_H

#include "core/assess/contact.h"
#include "core/leader/outage.h"
#include "core/node/care/wal_care.h"
#include "member/differences.h"
#include "member/following.h"
#include "member/manager.h"

struct received_report {
    uint64_t raft_id;
    int64_t at_us;           /* receipt; 0: never */
    int64_t answered_for_us; /* see struct peer_report */
    struct report report;
};

/* Whether this node could stream from each of the others, if that became the primary: upstreams.c. */
struct upstream_trials {
    uint32_t index; /* of the member that was tried last, or is being tried */
    bool trying;
    bool put_off, catches_up;     /* trials were left out, and are being made up for */
    uint64_t wanted, begun, done; /* numbers of rounds in which all others are tried at once */
    uint32_t due;                 /* members that the round has yet to try, as bits by index */
    int64_t next_at_us;
    int64_t passed_at_us; /* when the last trial has succeeded; 0: it has not */
    int64_t own_at_us;    /* when the server from which this node streams is tried; 0: it does not stream */
    struct upstream_failure {
        int32_t node_id; /* members move up when another one is removed: the row counts for this node only */
        uint32_t count;  /* in a row */
        char reason[TEXT_SIZE];
    } failures[MEMBERS_MAX]; /* by index of the member */
};

/* Whether new connections reach the servers of other members: contacts.c. */
struct port_trials {
    bool trying;
    struct port_trial {
        uint64_t raft_id;
        enum port_state state;
        bool awaited; /* the result of the running trial belongs here */
        bool was_open;
        uint32_t failures; /* in a row */
        int64_t due_at_us;
    } members[MEMBERS_MAX]; /* by index of the member */
};

#define ATTEMPTS_MAX 64 /* also the most events about them in a minute */

/* What this member has refused an untrusted witness. */
struct attempt {
    int32_t node_id; /* 0: the row is free */
    int64_t at_us;
    char what[NAME_SIZE];
};

struct manager {
    struct ports ports;
    struct manager_config config;
    struct cluster cluster;
    struct node_view node;
    struct wal_care wal_care;
    struct leader_view lead;
    struct lease_voter voter;
    struct received_report peers[MEMBERS_MAX];
    struct node_plan node_plan; /* the newest plans: for status */
    struct leader_plan leader_plan;
    struct report report;               /* the newest own report */
    struct report essence;              /* the same without moving figures, */
    uint8_t reported[REPORT_BYTES_MAX]; /* and its encoding: they show changes */
    size_t reported_length;
    int64_t reported_at_us;
    uint64_t reported_only_to;              /* the Raft leader that got the last change; 0: all members got it */
    bool lease_spoken;                      /* a renewal or an answer was sent since the last turn, */
    int64_t rode_at_us;                     /* and when a report last went with one */
    char overridden[NAME_SIZE];             /* the setting that another program has changed; "": none */
    int64_t as_written_us;                  /* when a status query last showed the settings as raftmgr wrote them */
    char problems[SOURCE_COUNT][TEXT_SIZE]; /* by source; "": none */
    struct held_stop held_stop;
    struct crashes crashes;
    struct pg_result failed_action; /* the newest one, until an action succeeds; then its code is 0 */
    struct upstream_trials upstreams;
    struct source_looks looks;
    struct port_trials port_trials;
    struct contacts contacts;
    int32_t stopped_pid;                    /* the last result of ports.find_stopped_process(), */
    int64_t stopped_sought_us;              /* and its time */
    struct tail_offer offered[MEMBERS_MAX]; /* by index of the member */
    const struct login_rules *logins;       /* NULL: not known */
    const struct traits *traits;            /* likewise */
    const struct collations *collations;    /* likewise */
    const struct shortfalls *shortfalls;    /* likewise */
    enum protection protection;             /* that its server offers; 0: it has none */
    const struct in_force *in_force;        /* likewise */
    char lost_databases[TRAITS_NAMES_SIZE]; /* for which a survey of all nodes was asked for */
    struct value_check check;
    struct common_report common;
    struct password_report password;
    struct warm_report warm;
    int32_t warm_target; /* a switchover waits for its cache, until then: */
    int64_t warm_until_us;
    struct attempt attempts[ATTEMPTS_MAX];
    int64_t mark_at_us; /* when a mark that could not be saved is tried again */
    bool split_told;
    bool border_told;
    int64_t forwarded_us[MEMBERS_MAX]; /* by index: up to when an untrusted witness has used up its commands */
    uint64_t action_id;
    int64_t refusal_at_us;            /* last event about a command that may not be proposed; 0: never */
    int64_t hello_at_us;              /* when HELLO was last proposed */
    int64_t first_login_until_us;     /* so long HELLO waits for the first login with a changed conninfo; 0: not set */
    struct lag_holder lag;            /* this server's WAL position, sent with each lease renewal */
    struct reported_lsn reported_lsn; /* the primary's WAL position, as this voter last received it */
    int64_t started_us;
    bool observes; /* files are being read for the node's view, which is incomplete meanwhile */
    int64_t watched_since_us, watched_until_us; /* see watched.c */
    int64_t turned_at_us;                       /* the newest turn */
    int64_t work_since_us;
    enum pg_state pg_state; /* last logged */
    enum why told_why;      /* likewise */
    uint64_t replayed;      /* commands up to the HELLO of this start */
    bool notifies;          /* see manager_notifies() */
    struct outage outage;
    bool lease_logged;
    bool leaving; /* the daemon ends: the others suspect the primary only after its lease has ended */
};

#endif
