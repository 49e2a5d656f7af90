/*
 * greeting.h - asks the postmaster for the first answer of a connection, and for nothing more.
 *
 * The postmaster accepts the connection and starts a process, and that process answers an SSLRequest before it looks at
 * the user, the database, pg_hba.conf or the number of connections. So a full server, a missing right to log in, or a
 * lock on pg_authid does not prevent the answer. A postmaster that hangs does.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_GREETING_H
#define RAFTMGR_PG_CONNECTIONS_GREETING_H

#include "pg/connections/pool.h"

struct greeting;

typedef void (*greeting_ended_fn)(void *ctx, bool answered);

/* Asks the server whose postmaster.pid is in this directory, again and again until the time is up. hostaddr: where
 * other hosts reach it, as a number; "" if that is not known. ended() comes once, never from within this call; then
 * only greeting_drop() may be called. Both texts must outlive it. */
struct greeting *greeting_begin(struct pool *pool, const char *data_directory, const char *hostaddr, int64_t timeout_ms,
                                greeting_ended_fn ended, void *ctx);

/* The same, but only at this address and port. */
struct greeting *greeting_begin_at(struct pool *pool, const char *hostaddr, uint16_t port, int64_t timeout_ms,
                                   greeting_ended_fn ended, void *ctx);

/* Makes the TCP handshake count as the answer. Nothing is sent, so a server with TLS logs no error. */
void greeting_only_connect(struct greeting *greeting);

/* For ended(): this process can make no socket, so the missing answer says nothing about the server. */
bool greeting_was_prevented(const struct greeting *greeting);

/* Accepts NULL. */
void greeting_drop(struct greeting *greeting);

#endif
