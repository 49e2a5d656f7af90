/*
 * conn.h - one connection to a PostgreSQL server on the loop: opened, asked and dropped without blocking, each with a
 * deadline.
 *
 * Every connection has the application_name raftmgr and works at synchronous_commit = local: it never waits for a
 * standby (R38). It accepts a primary or a standby, whatever target_session_attrs a conninfo asks for. An object lives
 * from conn_open to conn_drop; its memory is freed when its handles are closed. Callbacks never come from within the
 * call that asked for them, and never after conn_drop.
 *
 * A role that is no superuser is refused when clients have taken all connections that are not reserved. Then the
 * connection is made as a walsender: these have places of their own.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_CONN_H
#define RAFTMGR_PG_CONNECTIONS_CONN_H

#include <libpq-fe.h>

#include "core/server/pg_status.h"
#include "pg/connections/pool.h"

/* Keeps a superuser's session out of the server's log. */
#define CONN_QUIET_SQL                                                                                                 \
    "SET log_statement = none; SET log_duration = off; SET log_min_duration_statement = -1; "                          \
    "SET log_min_duration_sample = -1; SET log_transaction_sample_rate = 0"

struct conn;
struct own_server;

struct conn_target {
    char conninfo[CONNINFO_SIZE];
    char hostaddr[ADDRESS_SIZE]; /* empty: as conninfo says. Numeric, so that libpq resolves no name */
    char host[PATH_SIZE];        /* a socket directory to be used instead; empty: as conninfo says */
    char passfile[PATH_SIZE];    /* empty: libpq's default */
    bool walsender;              /* a walsender, which runs SQL as well: for a server whose connections are all taken */
    bool physical;               /* a walsender for a standby, which runs no SQL */
    bool lasting;                /* it stays open for long, so it does not become a walsender by itself */
    bool as_client;              /* it keeps the server's default_transaction_read_only, so that it can ask for it */
    bool pgbouncer;              /* the admin console of a PgBouncer, which is no PostgreSQL server */
    bool unresolved;             /* its host is a name, and no address is known: a connection fails at once */
    struct own_server *own;      /* the attempt fails if another server answers (own_server.h); NULL: any may */
    bool bars_clear_password;    /* see clear_password.h */
};

struct conn_answer {
    const PGresult *rows; /* NULL: it failed. Borrowed until return */
    const char *problem;  /* why, one line; empty on success */
    const char *sqlstate; /* of a failed query, else empty */
    bool timed_out;
    enum login login; /* of a failed attempt to connect: what it means for clients */
};

typedef void (*conn_answer_fn)(void *ctx, const struct conn_answer *answer);

/* Begins to connect. opened() comes once. Its rows are NULL also on success, so look at its problem. */
struct conn *conn_open(struct pool *pool, const struct conn_target *target, int64_t timeout_ms, conn_answer_fn opened,
                       void *ctx);

/* Sends one simple query (several statements in it are one transaction). answered() comes once, with the first error or
 * the last statement's rows. One query at a time. After a timeout or a lost connection only conn_drop may be called. */
void conn_query(struct conn *conn, const char *sql, int64_t timeout_ms, conn_answer_fn answered, void *ctx);

#define CONN_MESSAGES_MAX 2

struct conn_message {
    size_t length;
    uint8_t bytes[40];
};

/* For a query that begins a replication stream: these messages are sent, and the stream is ended. They are copied. */
void conn_set_messages(struct conn *conn, const struct conn_message *messages, size_t count);

/* Open, no query under way, not lost. Accepts NULL. */
bool conn_is_idle(const struct conn *conn);

/* The server has closed it while no query was under way. Accepts NULL. */
bool conn_is_lost(const struct conn *conn);

/* server_version_num. */
uint32_t conn_version(const struct conn *conn);

/* The libpq handle, only to quote and to read its parameters. It may be NULL. */
PGconn *conn_pq(struct conn *conn);

/* Sends a last query and closes the connection. The server runs the query, and its answer is lost. An earlier query
 * that is under way gets a tenth of a second to end. If it does not end, the last query is not sent. Accepts NULL. */
void conn_drop_after(struct conn *conn, const char *sql);

/* Closes the connection and forgets a query that is under way. Accepts NULL. */
void conn_drop(struct conn *conn);

#endif
