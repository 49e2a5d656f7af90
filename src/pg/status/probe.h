/*
 * probe.h - observes the server: its postmaster as a process, its state over a connection, its health over new ones.
 *
 * The status of the last query is in probe->status. Nothing in this folder changes a file (`make observers`). The
 * server only gets a test commit, and its startup process is woken after a change of the upstream.
 */
#ifndef RAFTMGR_PG_STATUS_PROBE_H
#define RAFTMGR_PG_STATUS_PROBE_H

#include "core/server/instance.h"
#include "guard/instance.h"
#include "pg/connections/child.h"
#include "pg/connections/conn.h"
#include "pg/connections/greeting.h"
#include "pg/connections/server_address.h"
#include "pg/files/config.h"
#include "pg/files/fence_module.h"
#include "pg/files/hba.h"
#include "pg/files/wal.h"
#include "pg/status/crowd.h"
#include "pg/status/disk_wait.h"
#include "pg/status/postmaster_process.h"
#include "pg/status/progress.h"
#include "pg/status/rest.h"
#include "pg/status/status_query.h"
#include "pg/status/test_commits.h"
#include "pg/status/upstream_history.h"
#include "pg/status/wal_end_search.h"
#include "pg/status/wal_watch.h"

enum stall {
    STALL_NONE,
    STALL_SESSION, /* the status query got no answer, and nothing has answered since */
    STALL_ALL,     /* neither did the login after it */
};

struct upkeep;

struct probe {
    /* Set by the caller before probe_begin(). */
    struct pool *pool;
    const struct pg_config *config;
    const char *bindir;
    void (*report)(void *ctx, const struct pg_status *status); /* after every query, and when the postmaster ends */
    void *report_ctx;
    void (*logs_in)(const struct pg_config *config, const char *role); /* a login begins; role may be NULL */
    /* A guest may use the idle session after a status query. It returns its statement; NULL: it has none. */
    const char *(*guest_asks)(struct probe *probe);
    void (*guest_answered)(struct probe *probe, const struct conn_answer *answer);
    struct upkeep *upkeep;   /* that guest's own state */
    int64_t lock_look_at_us; /* the next one begins no earlier (lock_look.h) */
    unsigned query_ms;
    unsigned knock_ms;
    unsigned patience_ms; /* for the postmaster's first answer; twice as long for a connection or a statement */

    bool away;                /* see pg_look_away() */
    bool paused;              /* failover is paused: for the name of the session */
    struct daemon_name named; /* the name that the open session has; node_id 0: not known */
    struct rest rest;
    struct crowd crowd;

    struct instance instance;
    struct server_address address;
    struct hba hba;
    pid_t unreaped;          /* one that had not become a zombie yet when its end was noticed; 0: none */
    pid_t child;             /* a postmaster that this process started: libuv waits for its end. 0: none */
    bool launching;          /* that one runs, and has not written postmaster.pid yet */
    int64_t ending_until_us; /* see probe_let_server_end(); 0: processes of the instance count */
    off_t log_from;          /* where the log of the server that was started last begins */

    uv_timer_t timer;
    bool query_soon;  /* probe_refresh() was called: do not wait for the next regular query */
    bool query_again; /* it was called while a query was under way */
    bool closed;

    struct conn *conn;              /* stays open for the regular queries */
    int64_t asked_at_us;            /* when the newest query over it began */
    int64_t renewed_at_us;          /* when the last login succeeded; 0: a new session is wanted */
    int64_t opened_at_us;           /* when it was opened */
    struct read_ahead *login_files; /* the background job before a periodic login */
    uint64_t sessions;              /* so many were opened */
    struct conn *new_conn;          /* being tried: it replaces conn */
    struct conn *slow_conn;         /* see slow_login.h, */
    int64_t slow_tried_at_us;       /* and when it was begun */
    int64_t tried_at_us;            /* when the last new connection was begun */
    int64_t new_asked_at_us;        /* when the query over the new connection began */
    bool new_is_walsender;          /* new_conn is one, so it does not show what clients meet */
    bool new_is_early;              /* it was begun before the server was ready */
    unsigned refused;               /* new connections in a row that failed */
    bool commit_owed;               /* the postmaster answered while conn was busy: the test of a commit follows */
    int64_t commit_since_us;        /* since when a commit is under way over conn; 0: none is */
    struct greeting *greeting;      /* the postmaster is being asked for an answer */
    int64_t greeted_at_us;          /* when that was begun last */
    unsigned greeting_factor;       /* and with which crowd_factor() */
    struct greeting *knock;         /* the same at the address of conninfo alone (listening.c), */
    int64_t knocked_at_us;          /* and when that address was looked at last */
    struct disk_wait disk_wait;     /* looked for while there is no session */
    pid_t archive_command;          /* which ran at the last check; 0: none did */
    int64_t archive_since_us;       /* and since which check */
    int64_t archive_checked_us;
    pid_t restore_command; /* the first two for a server that is starting */
    int64_t restore_since_us;
    bool standby_silent; /* by the last two queries: see health_standby_is_silent() */
    struct {             /* the tail that the old primary has offered, for the next promotion */
        struct tail_offer offer;
        struct buf pages;
    } tail;
    struct buf decoders; /* a struct decoder for each logical walsender of the last answer */
    enum stall stall;
    struct progress progress;
    struct test_commits commits;
    int64_t wal_grew_us;  /* when a receiver may last have added WAL; INT64_MAX: ACT_RECEIVE runs */
    bool greeting_failed; /* the postmaster did not answer the last time */

    struct postmaster_process postmaster;
    struct pg_status status;
    int64_t status_at_us; /* when the status was asked for: later changes by an action are not in it */
    struct status_answer answer;
    struct restart_flags restart;
    bool came_to_end;  /* by that answer the server streams or writes WAL, and needs no other receiver */
    bool replayed_all; /* standby without an upstream: replay has waited for more WAL at the position of that answer */

    uint64_t settings_written;            /* the number in the settings file */
    uint64_t settings_loaded;             /* raftmgr.written, as a new connection saw it last */
    int64_t confirmed_at_us;              /* when an action's connection saw it */
    bool as_written;                      /* and no other program has changed its settings */
    uint64_t postmaster_loaded;           /* like settings_loaded, but never from a standby's open session */
    char conninfo[SETTINGS_CONNINFO_MAX]; /* primary_conninfo in the settings file */
    struct timespec settings_mtime;
    int64_t check_log_at_us;           /* when to search the log for the reason why no WAL comes; 0: WAL comes */
    struct log_search *log_search;     /* the background job of no_wal_find_reason() */
    struct crash_search *crash_search; /* that of crash_watch_note_end(); NULL: none runs */
    struct upstream_history upstream_history;
    struct lsn replayed_before;      /* in the last status */
    struct timeline newest_timeline; /* standby: its WAL goes up to this one, as known since the postmaster started */
    struct timeline asked_for;       /* standby: the newest one that a receiver has asked for, perhaps in vain */
    struct lsn received;             /* standby: the last whole record's end, by a receiver's position; 0: not known */
    struct timeline history_of;      /* the timeline whose history is cached */
    struct history history;
    struct history_rows whole_history; /* only if `history` is full; its rows are in the next field */
    struct buf whole_storage;
    struct lsn stamps_from;             /* its rows from here on may still get their stamps */
    struct wal_end wal_end, stored_end; /* for pg_status.end and pg_status.stored */
    struct wal_watch wal_watch;
    struct fence_library fence_library;
    struct older_wal *older_wal; /* the background job of recoverable_check() */
    uv_timer_t wake_timer;       /* wakes startup for a while after a change of its upstream */
    int64_t wake_since_us;
    struct timeline wake_timeline; /* of the server at that time */
    int64_t wake_until_us;
};

void probe_begin(struct probe *probe);
void probe_end(struct probe *probe);

/* Asks for the status now, or right after the query that is under way; calls in between count as one. */
void probe_refresh(struct probe *probe);
/* See pg_set_pace(). */
void probe_set_pace(struct probe *probe, unsigned query_ms, unsigned knock_ms, unsigned patience_ms);

/* For health.c: the open session is lost; or it is free, and takes a query that had to wait. */
void probe_lose_session(struct probe *probe, const char *problem);
void probe_query_if_owed(struct probe *probe);
/* For slow_login.c: the attempt of new_conn has ended. */
void probe_new_opened(void *ctx, const struct conn_answer *answer);

/* Finds the postmaster now, if it is not known yet. True when there is one. */
bool probe_find_postmaster(struct probe *probe);
/* The server accepts connections, or has come as far as it can without that (unopened.h). */
bool probe_server_is_up(const struct probe *probe);
/* Sends a signal to the postmaster, never to a later process with its number. False when the postmaster is gone. */
bool probe_signal_postmaster(struct probe *probe, int signal);
/* The server has written its shutdown checkpoint, and ends by itself: it counts as stopped from now on. */
void probe_let_server_end(struct probe *probe);
/* Its last processes are still there. */
bool probe_server_is_ending(struct probe *probe);
/* Wakes the startup process out of its sleep between two attempts to get WAL (R41): a SIGHUP to it alone. */
void probe_wake_startup(struct probe *probe);

/* An action has found no session that works. Reports now what the files show, since a query may take as long. */
void probe_report_files(struct probe *probe);

/* The settings file was written with this number; not loaded yet. */
void probe_settings_written(struct probe *probe, uint64_t written);
/* A new connection has seen this number in effect. */
void probe_settings_loaded(struct probe *probe, uint64_t written);
/* The server is a primary, and by its settings file the log relies on synchronous standbys. */
bool probe_requires_standbys(const struct probe *probe);
/* Compares the settings that this answer shows with the settings file. */
void probe_check_settings(struct probe *probe, const struct status_answer *answer, bool new_conn);
/* The timeline that startup or the server is on, by the last status or by the control file. */
struct timeline probe_timeline(struct probe *probe);

#endif
