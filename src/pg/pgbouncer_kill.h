/*
 * pgbouncer_kill.h - a KILL that PgBouncer survives before 1.26.2.
 *
 * A KILL frees the pools of a database. Three things may still point to them, and each gets a step before it:
 *
 * 1. A waiting client that gets a server during the KILL. None does if the database is paused. PAUSE answers only when
 *    all transactions have ended, so it goes by a second connection, which is then closed.
 * 2. Up to 1.19.0, a cancel request that was sent on to a server. While a database is paused, PgBouncer closes each new
 *    TCP connection to its server before it is used, so it is enough to wait for those that are on their way.
 * 3. A client that is logging in. Only max_client_conn keeps a new one from its pool, so that is lowered until the
 *    logins have ended. It refuses the new clients of all databases meanwhile. Any RELOAD puts it back.
 */
#ifndef RAFTMGR_PG_PGBOUNCER_KILL_H
#define RAFTMGR_PG_PGBOUNCER_KILL_H

#include "pg/connections/conn.h"

/* The value of server_login_retry while a database may be paused by raftmgr. No file has it. */
#define PGBOUNCER_KILLING "0.015625"
/* The value of max_client_conn while no login may begin. */
#define PGBOUNCER_SHUT "-1"

enum pgbouncer_kill_end {
    PGBOUNCER_KILL_SAFE,      /* the database is paused, and nothing else points to its pools */
    PGBOUNCER_KILL_UNSAFE,    /* it may be paused, and must not be killed */
    PGBOUNCER_KILL_PAUSE_LATE /* the same, and the PAUSE may still arrive */
};

struct pgbouncer_kill {
    struct pool *pool;
    const struct conn_target *target;
    struct conn *console; /* the caller's. It has set the mark, and is idle again at the end unless it is lost */
    const char *database;
    bool minds_cancels;
    void (*ended)(void *context, enum pgbouncer_kill_end end);
    void *context;

    struct conn *second;
    int64_t until_us;
    bool pause_is_open; /* it was sent, and neither refused nor seen in force */
    bool shut;          /* the caller must put max_client_conn back, after its KILL if there is one */
    char own_limit[16]; /* to this value */
};

/* The caller has filled the first part. ended() comes once, and never from within this call. */
void pgbouncer_kill_prepare(struct pgbouncer_kill *kill);
/* Closes the second connection. The caller drops its own, and then ended() does not come. */
void pgbouncer_kill_drop(struct pgbouncer_kill *kill);

#endif
