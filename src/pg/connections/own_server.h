/*
 * own_server.h - finds out whether a session is with this node's own server.
 *
 * conninfo may lead to another server, for example if the file was copied, or names a virtual address or a pooler.
 * The role and the WAL position of that server would then be taken for those of the local data. The address proves
 * nothing, because NAT or a proxy may lead back to this host. So the test is whether the session's process is a child
 * of the local postmaster. Hosts that count alike, such as containers, may have two processes with one number. So that
 * child must also have the age of the session. The test needs no right in PostgreSQL, no setting and no disk.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_OWN_SERVER_H
#define RAFTMGR_PG_CONNECTIONS_OWN_SERVER_H

#include <libpq-fe.h>
#include <sys/types.h>

#include "base/base.h"

/* A pooler invents the process number that it sends with the login, so only this query shows the real one. */
#define OWN_SERVER_SQL                                                                                                 \
    "SELECT pid, extract(epoch FROM pg_catalog.pg_postmaster_start_time())::pg_catalog.text"                           \
    ", extract(epoch FROM backend_start), extract(epoch FROM pg_catalog.clock_timestamp())"                            \
    " FROM pg_catalog.pg_stat_get_activity(pg_catalog.pg_backend_pid())"
#define OWN_SERVER_QUERIES_MAX 8
#define OWN_SERVER_START_SIZE 32

/* What all connections to the local server share. */
struct own_server {
    const pid_t *postmaster;                   /* the local one, or 0 while none is known */
    char other_started[OWN_SERVER_START_SIZE]; /* the start time of the last server that was another one, or "" */
    bool misled;                               /* the last session that could be judged was with another server */
};

/* The test of one session. It begins zeroed, but for the time. */
struct own_trial {
    int64_t opened_us; /* just before the connection was opened */
    size_t count;
    struct {
        pid_t backend;
        pid_t postmaster;
    } missed[OWN_SERVER_QUERIES_MAX];
};

enum own_verdict {
    OWN_SERVER_UNKNOWN, /* the session is used, because nothing speaks against it */
    OWN_SERVER_YES,
    OWN_SERVER_NO,
    OWN_SERVER_ASK, /* run OWN_SERVER_SQL, and call own_server_judge_answer() */
};

/* Judges by the process number that came with the login. A direct connection to the own server needs no query. */
enum own_verdict own_server_judge_login(struct own_server *own, const struct own_trial *trial, pid_t backend);
/* Judges by the answer to OWN_SERVER_SQL. `rows` is NULL if the query has failed. */
enum own_verdict own_server_judge_answer(struct own_server *own, struct own_trial *trial, const PGresult *rows);

#endif
