/* refusal.h - why a server has refused a login, whatever its lc_messages is. */
#ifndef RAFTMGR_PG_CONNECTIONS_REFUSAL_H
#define RAFTMGR_PG_CONNECTIONS_REFUSAL_H

#include "core/server/pg_status.h"

/* Turns libpq's message about a failed connection, taken with PQERRORS_VERBOSE, into the ordinary one. A refusal for
 * which login_explain() knows a remedy gets PostgreSQL's English words. user, database: those of the connection. */
void refusal_text(const char *verbose, const char *user, const char *database, char *text, size_t size);

/* By the same message: no ordinary connection is left, or only reserved ones. A walsender has a place of its own. */
bool refusal_is_of_full_server(const char *verbose);
/* By the same message, of a server that was reached: whom else the refusal concerns. */
enum login refusal_judge(const char *verbose);
/* By the same message: the password is wrong or has expired; pg_hba.conf or the role permits no such login. */
bool refusal_is_of_password(const char *verbose);
bool refusal_is_of_rule(const char *verbose);
/* By a message of any verbosity: the server was reached, and has refused the login. */
bool refusal_is_of_server(const char *message);

#endif
