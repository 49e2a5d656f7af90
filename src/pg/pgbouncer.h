/*
 * pgbouncer.h - the admin console of one PgBouncer, on the loop. core/host/pooler.h decides what it is asked for.
 *
 * One task runs at a time. Each has a time limit, and its end is reported once.
 */
#ifndef RAFTMGR_PG_PGBOUNCER_H
#define RAFTMGR_PG_PGBOUNCER_H

#include <uv.h>

#include "base/err.h"
#include "core/host/pooler.h"

struct pgbouncer;

struct pgbouncer_end {
    const char *problem;   /* one line; "": the task is done. Borrowed until return */
    const char *warning;   /* one line about its clients, also if the task is done; or "". Borrowed until return */
    bool connected;        /* the next task can use the connection */
    const char *config;    /* after a check or a lead: the configuration file that the PgBouncer uses; otherwise "" */
    enum pooler_mark mark; /* with config: the mark that the task has left */
    bool shared;           /* with config: other processes may listen on its port */
    bool hurried;          /* with config: pgbouncer_restore() has something to do */
    const char *blocked;   /* after a check or a connect: why none of its clients gets through; otherwise NULL */
    bool shut;             /* after a check: a lead was cut short, and it refuses all new clients until the next one */
    bool resumed;          /* the task has ended a pause */
};

/* Never comes from within the call that began the task. It may begin the next one. */
typedef void pgbouncer_ended(void *context, const struct pgbouncer_end *end);

/* passfile: as libpq's; "": its default. ERR_CONFIG: libpq does not understand the connection string, or it names
 * several hosts. */
int pgbouncer_new(struct pgbouncer **ret, uv_loop_t *loop, const char *conninfo, const char *passfile,
                  pgbouncer_ended *ended, void *context, struct err *err);
/* Where it listens, for people: "app1:6432". */
const char *pgbouncer_name(const struct pgbouncer *bouncer);

/* The PgBouncer has closed the connection while no task was running. */
bool pgbouncer_is_lost(const struct pgbouncer *bouncer);

/* Closes a connection that is open, and opens a new one. */
void pgbouncer_connect(struct pgbouncer *bouncer);
void pgbouncer_check(struct pgbouncer *bouncer);
/* Clients that begin a transaction wait from now on. Ends when all transactions have ended. */
void pgbouncer_pause(struct pgbouncer *bouncer, int64_t timeout_ms);
/* Loads this configuration file ("": connects anew with the present one), and lets the clients go on. It does so also
 * if the file cannot be loaded. primary: the connection string of the server to which that leads. A pause
 * that the mark shows to be an operator's is left alone, and databases that wait for their former server are killed. */
void pgbouncer_lead(struct pgbouncer *bouncer, const char *config, const char *primary);
/* Ends a pause, and then settles the mark. settle: also if there is no pause. */
void pgbouncer_resume(struct pgbouncer *bouncer, bool settle);
/* Gives it the operator's server_login_retry back. Its mark stays settled. */
void pgbouncer_restore(struct pgbouncer *bouncer);

/* Frees it when its handles are closed. The end of a running task is not reported. Accepts NULL. */
void pgbouncer_close(struct pgbouncer *bouncer);

#endif
