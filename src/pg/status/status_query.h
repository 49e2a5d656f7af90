/* status_query.h - the query for the status, and its answer as a value. Works on PostgreSQL 13 to 19. */
#ifndef RAFTMGR_PG_STATUS_STATUS_QUERY_H
#define RAFTMGR_PG_STATUS_STATUS_QUERY_H

#include <libpq-fe.h>

#include "base/buf.h"
#include "core/problems/failures.h"
#include "core/server/instance.h"
#include "pg/files/parameters.h"
#include "pg/files/settings_text.h"

#define STATUS_PENDING_SIZE 4096 /* for the names of all parameters that need a restart */

/*
 * The session that raftmgrd keeps open has an application_name that says which daemon watches this server, which node
 * it follows (0: none), and whether failover is paused. The functions of the repmgr schema read it
 * (pg/repmgr/schema_objects.c).
 */
#define DAEMON_NAME_FORMAT "raftmgrd %d node %" PRId32 " upstream %" PRId32 "%s"
#define DAEMON_NAME_PATTERN "^raftmgrd ([0-9]+) node ([0-9]+) upstream ([0-9]+)( paused)?$"

/*
 * SQL: a client backend other than raftmgr's has begun or ended a statement within this interval, or may have.
 * PostgreSQL 18 also lists logins in progress, including raftmgrd's own. They have neither a role nor a name yet.
 */
#define CLIENT_ACTIVE_SQL(activity, interval)                                                                          \
    "EXISTS (SELECT FROM " activity " WHERE backend_type = 'client backend'"                                           \
    " AND usesysid IS NOT NULL"                                                                                        \
    " AND application_name NOT IN ('raftmgr', 'rmctl') AND application_name NOT LIKE 'raftmgrd %'"                     \
    " AND coalesce(state_change > now() - interval '" interval "', true))"

/*
 * SQL: this row of pg_stat_get_activity() waits for a table, a row or another object, in a statement that has run for
 * 5 s. Sound programs wait for days for an advisory lock, and concurrent index builds for other transactions.
 */
#define LOCK_WAITER_SQL                                                                                                \
    "wait_event_type = 'Lock' AND wait_event IN ('relation', 'tuple', 'transactionid', 'object')"                      \
    " AND backend_type = 'client backend' AND state_change < now() - interval '5 s'"

struct daemon_name {
    int32_t node_id;
    int32_t upstream;
    bool paused;
};

/* A walsender that uses a logical slot. */
struct decoder {
    int32_t pid;
    bool drains; /* it streams, so a shutdown waits until its consumer has confirmed all changes */
    char slot[NAME_SIZE];
};

struct status_answer {
    bool in_recovery;
    int64_t postmaster_started_us;
    struct lsn flushed;        /* primary: pg_current_wal_flush_lsn */
    struct timeline inserting; /* primary: the timeline it writes */
    struct lsn received;       /* standby: pg_last_wal_receive_lsn, 0 when no receiver has run since the start */
    struct lsn replayed;
    int32_t startup; /* standby: the startup process */
    bool waiting;    /* standby: startup has replayed all there is and waits for more WAL */
    bool delayed;    /* standby: startup waits for recovery_min_apply_delay */
    bool blocked;    /* standby: startup waits for a query */
    bool replay_paused;
    struct parameters parameters; /* of a standby whose replay is paused, as they are in effect */
    int64_t replay_lag_us;
    bool receiver;
    bool receiver_streaming;
    struct timeline receiver_timeline;
    uint64_t segment_bytes;
    uint64_t next_xid; /* behind the newest transaction that has ended */
    bool can_rewind;
    bool has_end_command;
    bool read_only;          /* primary: by default, for clients */
    bool has_writers;        /* full query: a role or a database turns that off */
    bool full;               /* primary: only reserved connections are left */
    uint64_t waiting_commit; /* primary: see pg_status */
    bool client_active;
    uint32_t lock_waiters; /* see LOCK_WAITER_SQL */
    int64_t loaded_s;      /* when the server has loaded its configuration, by the wall clock */
    int64_t loaded_us;     /* the same, not rounded */
    bool ssl;
    bool summarizer_busy;   /* there is a WAL summarizer, and it does not wait for more WAL */
    bool summarizer_failed; /* it sleeps after an error */
    struct standby_room room;
    uint64_t conf_written;               /* raftmgr.written as this session has it */
    char sync_names[SETTINGS_VALUE_MAX]; /* synchronous_standby_names as this session has it */
    bool upstream_known;                 /* raftmgrd may see the next two */
    char primary_conninfo[SETTINGS_CONNINFO_MAX];
    char primary_slot_name[NAME_SIZE];
    char pending_restart[STATUS_PENDING_SIZE]; /* asked on a new connection only */
    struct wal_status wal;                     /* its settings and slots */
    bool module_on;                            /* the fence module says that it is in force */
    struct walsender_status refused;           /* by it */
    enum module_output module_output;
    bool module_outdated;
    bool module_counts; /* it has client_errors */
    struct client_errors client_errors;
    struct server_failures failures;
    uint32_t walsender_count;
    struct walsender_status walsenders[MEMBERS_MAX];
    struct copy_status copy; /* only its backups */
    uint32_t unlisted_backups;
};

/* What pg_status.pending_restart is made from. */
struct restart_flags {
    char flagged[STATUS_PENDING_SIZE]; /* the settings with pending_restart, as a new connection saw them last */
    char withdrawn[TEXT_SIZE];         /* those that no file changes any more, with a blank before and after each */
};

/* The server takes longer to plan the statement than to run it, so each session prepares it once. */
enum status_form {
    STATUS_FULL,    /* not prepared; it also asks for the settings that wait for a restart */
    STATUS_PREPARE, /* prepares the statement and runs it */
    STATUS_EXECUTE, /* runs what STATUS_PREPARE has prepared */
};

/* Writes the statement. If a name is given, the statement also sets the session up and renames it. */
#define STATUS_QUERY_SIZE 8192
#define STATUS_PENDING_SIZE 4096 /* for the names of all parameters that need a restart */
void status_query_write(const struct daemon_name *name, enum status_form form, char ret_sql[STATUS_QUERY_SIZE]);

/* False when the row is not as expected. */
bool status_query_parse(const PGresult *rows, struct status_answer *ret);

/* Returns whether one of these walsenders has left. The count cannot tell, because another may have taken its place. */
bool status_query_lacks_walsender(const struct status_answer *answer, const struct walsender_status *before,
                                  uint32_t count);

/* Parses the text of the walsenders: tab-separated fields, one line each. For status_query_parse and its test. */
uint32_t status_query_parse_walsenders(const char *text, struct walsender_status *ret, uint32_t max);

/* Replaces the buffer by a struct decoder for each logical walsender of a row that status_query_parse() accepts. */
void status_query_list_decoders(const PGresult *rows, struct buf *ret_decoders);
/* The same from the text of the walsenders. */
void status_query_parse_decoders(const char *text, struct buf *ret_decoders);

/* Lists the running base backups, and returns for how many there is no room. */
uint32_t status_query_parse_backups(const char *text, struct copy_status *copy);

#endif
