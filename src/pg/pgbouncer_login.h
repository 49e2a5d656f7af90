/*
 * pgbouncer_login.h - keeps the password of PgBouncer's console from a server that asks for it in the clear.
 *
 * PgBouncer offers no channel binding, and libpq can refuse such a request only from version 16 on. So each message of
 * the login is looked at before libpq reads it.
 */
#ifndef RAFTMGR_PG_PGBOUNCER_LOGIN_H
#define RAFTMGR_PG_PGBOUNCER_LOGIN_H

#include "pg/connections/conn.h"

[[nodiscard]] enum conn_screening pgbouncer_screen_login(PGconn *connection, const char **ret_reason);

#endif
