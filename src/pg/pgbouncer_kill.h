/*
 * pgbouncer_kill.h - a KILL that PgBouncer 1.18.0 to 1.19.0 survives.
 *
 * These versions end if a KILL meets a cancel request that they have sent on to a server. One that still waits for its
 * connection does no harm. While a database is paused, PgBouncer closes each new TCP connection to its server before it
 * is used, so no further request is sent on. Hence: PAUSE the database, wait until no request is on its way, and KILL.
 * PAUSE answers only when all transactions have ended, so it goes by a second connection, which is then closed.
 */
#ifndef RAFTMGR_PG_PGBOUNCER_KILL_H
#define RAFTMGR_PG_PGBOUNCER_KILL_H

#include "pg/connections/conn.h"

/* The value of server_login_retry while a database may be paused by raftmgr. No file has it. */
#define PGBOUNCER_KILLING "0.015625"

enum pgbouncer_kill_end {
    PGBOUNCER_KILL_SAFE,      /* the database is paused, and no request is on its way */
    PGBOUNCER_KILL_UNSAFE,    /* it may be paused, and must not be killed */
    PGBOUNCER_KILL_PAUSE_LATE /* the same, and the PAUSE may still arrive */
};

struct pgbouncer_kill {
    struct pool *pool;
    const struct conn_target *target;
    struct conn *console; /* the caller's. It has set the mark, and is idle again at the end unless it is lost */
    const char *database;
    void (*ended)(void *context, enum pgbouncer_kill_end end);
    void *context;

    struct conn *second;
    int64_t until_us;
    bool pause_is_open; /* it was sent, and neither refused nor seen in force */
};

/* Takes the answer to SHOW VERSION. */
bool pgbouncer_kill_is_risky(const PGresult *rows);
/* The caller has filled the first part. ended() comes once, and never from within this call. */
void pgbouncer_kill_prepare(struct pgbouncer_kill *kill);
/* Closes the second connection. The caller drops its own, and then ended() does not come. */
void pgbouncer_kill_drop(struct pgbouncer_kill *kill);

#endif
