/* grant.h - rmctl looks at the rights of raftmgr's role, and a superuser gives what it lacks (rights.h). It blocks. */
#ifndef RAFTMGR_PG_ACTIONS_GRANT_H
#define RAFTMGR_PG_ACTIONS_GRANT_H

#include "base/err.h"
#include "pg/connections/rights.h"

/* Gets a sentence for each change that was made. */
typedef void grant_told_fn(const char *change);

/* The server of this host, and how raftmgrd connects to it. */
struct grant_server {
    const char *conninfo;
    const char *passfile; /* "": libpq's default */
    const char *data_directory;
};

/* What the role of conninfo lacks. ERR_NOT_FOUND: no server runs. ERR_DB_CONN, ERR_DB_QUERY. */
int grant_look(const struct grant_server *server, struct rights *ret, struct err *err);

/* Gives all that it lacks, or nothing. The superuser connects through the server's socket, or else as conninfo says.
 * ERR_DB_CONN, ERR_DB_QUERY, ERR_REFUSED. */
int grant_as(const struct grant_server *server, const char *superuser, grant_told_fn *told, struct err *err);

/* The same in a superuser's session in the role's database. first: a statement for the same transaction, or NULL. */
int grant_in_session(PGconn *connection, const char *role, const char *first, struct rights *ret_given,
                     struct err *err);
/* Tells the rights that are marked as lacking. */
void grant_tell(const struct rights *rights, grant_told_fn *told);

#endif
