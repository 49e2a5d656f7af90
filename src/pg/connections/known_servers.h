/*
 * known_servers.h - what this process demands of each server at a login (core/trust/protection.h).
 *
 * A server is known by the host and the port of its connection string. The list is kept in the state directory, so that
 * rmctl, the worker and a restarted daemon demand the same. Only the main thread of a program may use it.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_KNOWN_SERVERS_H
#define RAFTMGR_PG_CONNECTIONS_KNOWN_SERVERS_H

#include <libpq-fe.h>

#include "base/our_file.h"
#include "core/trust/protection.h"
#include "pg/connections/conninfo.h"

#define KNOWN_SERVERS_TEXT_SIZE (2 * MEMBERS_MAX * (ADDRESS_SIZE + 32))

/* Each list has its own file and its own writer. */
enum server_list {
    SERVERS_OF_MEMBERS, /* the daemon */
    SERVERS_OF_SOURCE,  /* the worker that looks at the source of a standby cluster */
    SERVER_LISTS,
};

/* Names this node's state directory. The files are read at the first question, when root has given up its rights. */
void known_servers_use(const char *state_directory);

[[nodiscard]] enum protection known_server_find(const char *conninfo);
/* The newest entries displace the oldest. */
void known_server_note(enum server_list list, const char *conninfo, enum protection level);
/* This process gives the server no password, and so logs in only if it asks for none. */
void known_server_withhold_password(const char *conninfo);

/* The lines of a list's file, for state_file_write(). */
void known_servers_print(enum server_list list, char ret[KNOWN_SERVERS_TEXT_SIZE]);
[[nodiscard]] struct path known_servers_path(enum server_list list);

/* The connection string, or libpq's environment, says how far to trust the server. raftmgr then adds nothing. */
[[nodiscard]] bool known_server_is_exempt(const char *conninfo);
/* The connection string has the server's certificate verified. */
[[nodiscard]] bool known_server_is_verified(const char *conninfo);

#define SERVER_DEMANDS_MAX 5

/* What a connection string needs for this level, beside what it has. Returns the number of pairs. It may be called by
 * any thread. */
size_t server_demands_of(const char *conninfo, enum protection level, struct conninfo_pair ret[SERVER_DEMANDS_MAX]);
/* The same for what is known of its server. */
size_t known_server_demands(const char *conninfo, struct conninfo_pair ret[SERVER_DEMANDS_MAX]);
/* Adds those of its level to a connection string of the size CONNINFO_SIZE. */
void known_server_add_demands(char *conninfo);

/* Calls PQconnectdbParams() or PQconnectStartParams() with these parameters and the demands. The first "dbname" may be
 * a connection string. */
typedef PGconn *server_open_fn(const char *const *keys, const char *const *values, int expands_dbname);
[[nodiscard]] PGconn *known_server_open(server_open_fn *open, const char *const *keys, const char *const *values);
/* Connects to a server that could prove itself, without the proof and without a password. NULL for another server. */
[[nodiscard]] PGconn *known_server_open_without_password(const char *const *keys, const char *const *values);

#endif
