/* client.h - what the connections of rmctl and of the worker share. They block: never for the daemon. */
#ifndef RAFTMGR_PG_CONNECTIONS_CLIENT_H
#define RAFTMGR_PG_CONNECTIONS_CLIENT_H

#include <libpq-fe.h>

#include "base/err.h"

void client_release_connection(PGconn **connection);
void client_release_rows(PGresult **rows);

/* Released at the end of their scope. */
#define AUTO_CONNECTION __attribute__((cleanup(client_release_connection))) PGconn *
#define AUTO_ROWS __attribute__((cleanup(client_release_rows))) PGresult *

/* "WHAT: MESSAGE" with libpq's message on one line. Returns the negative code. */
int client_set_error(struct err *err, enum err_code code, const char *what, const char *message);

/* Connects by these parameters. The value of "dbname" may be a conninfo. NULL: "could not connect to SERVER". */
PGconn *client_connect(const char *const *keys, const char *const *values, const char *server, struct err *err);

/* The same for another role than raftmgr's, such as a superuser. The server may admit that one without a password, and
 * then cannot prove itself. It gets no password then. */
PGconn *client_connect_other_role(const char *const *keys, const char *const *values, const char *server,
                                  struct err *err);

/* Runs one statement, also on a walsender of a database. The result may be an error, or NULL. */
PGresult *client_execute(PGconn *connection, const char *sql, int count, const char *const *values);

/* The same. NULL: the server has refused it, and the error begins with what. */
PGresult *client_query(PGconn *connection, const char *sql, int count, const char *const *values, const char *what,
                       struct err *err);

/* Runs statements without parameters, and gives the rows of the last one. NULL: an error, no row, or the time is up. */
PGresult *client_ask_within(PGconn *connection, const char *sql, int limit_ms, const char *what, struct err *err);

static inline bool value_is_true(const PGresult *rows, int row, int column)
{
    return PQgetvalue(rows, row, column)[0] == 't';
}

#endif
