/* clone_connection.h - connections to the source of a clone, for the files that ask it. Blocking. */
#ifndef RAFTMGR_PG_ACTIONS_CLONE_CONNECTION_H
#define RAFTMGR_PG_ACTIONS_CLONE_CONNECTION_H

#include "pg/clone/clone.h"
#include "pg/connections/client.h"

enum clone_login {
    CLONE_LOGIN_USER,        /* the user of source_conninfo */
    CLONE_LOGIN_SUPERUSER,   /* options->superuser, if there is one */
    CLONE_LOGIN_REPLICATION, /* as a walsender */
    CLONE_LOGIN_PRIMARY,     /* to the primary, by the user of source_conninfo */
};

/* Connects to the source; NULL when it fails. ERR_DB_CONN. */
PGconn *clone_connect(const struct clone_options *options, enum clone_login login, struct err *err);

/* Runs a query whose parameters are texts. NULL when it fails. ERR_DB_QUERY. */
PGresult *clone_query(PGconn *connection, const char *sql, int count, const char *const *values, struct err *err);

#endif
