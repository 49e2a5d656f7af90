/*
 * clear_password.h - keeps a password from a server that asks for it in the clear.
 *
 * This is for servers that may have no channel binding: PgBouncer's console, and the source of a standby cluster. libpq
 * can refuse such a request only from version 16 on. So each message of the login is looked at before libpq reads it.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_CLEAR_PASSWORD_H
#define RAFTMGR_PG_CONNECTIONS_CLEAR_PASSWORD_H

#include <libpq-fe.h>

#include "base/base.h"

#define CLEAR_PASSWORD_TEXT                                                                                            \
    "it asks for the password in the clear: let it use scram-sha-256, or add sslmode=verify-full or "                  \
    "channel_binding=disable to its connection string"

enum clear_password { CLEAR_PASSWORD_NO, CLEAR_PASSWORD_WAIT, CLEAR_PASSWORD_ASKED };

/* The connection string neither verifies the server, nor says how far to trust it. */
[[nodiscard]] bool clear_password_is_barred(const char *conninfo);

/* Call it before each PQconnectPoll(), and go on only after CLEAR_PASSWORD_NO. */
[[nodiscard]] enum clear_password clear_password_look(PGconn *connection);

#endif
