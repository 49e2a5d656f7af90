/* conninfo.h - libpq connection strings, taken apart and put together again. No network. */
#ifndef RAFTMGR_PG_CONNECTIONS_CONNINFO_H
#define RAFTMGR_PG_CONNECTIONS_CONNINFO_H

#include "base/buf.h"
#include "base/err.h"
#include "core/types.h"

/* For the parameter `options`. An operator may have made serializable the default for all sessions. A standby refuses
 * every query of such a session. */
#define CONNINFO_READ_COMMITTED "-c default_transaction_isolation=read\\ committed"

/* After so long the two ends of a replication connection between nodes give each other up. */
#define CONNINFO_SILENCE "10s"
#define CONNINFO_SENDER_TIMEOUT "-c wal_sender_timeout=" CONNINFO_SILENCE
/* For a key that must name no file: nobody can create this one. libpq replaces an empty path by that in ~/.postgresql.
 */
#define CONNINFO_NO_FILE "/dev/null/none"

struct conninfo_facts {
    char host[CONNINFO_SIZE]; /* as given; empty: libpq's default */
    char hostaddr[ADDRESS_SIZE];
    char port[16];
    char user[NAME_SIZE];
    char dbname[NAME_SIZE];
    char password[CONNINFO_SIZE];
    char service[NAME_SIZE];
    bool several; /* more than one host */
};

/* Reads the facts from a connection string. ERR_CONFIG when libpq does not understand it. */
int conninfo_read(const char *conninfo, struct conninfo_facts *ret, struct err *err);

/* The value that libpq uses for "host" or "user" when a string has none (PGHOST, PGUSER, the system's user). Empty:
 * libpq has no value either, which for a host means a socket. */
void conninfo_default(const char *key, char *ret, size_t size);

struct conninfo_pair {
    const char *key;
    const char *value; /* NULL or empty: the key is left out */
};

/* Appends conninfo with these keys replaced, added or left out, quoted for libpq. */
int conninfo_change(const char *conninfo, const struct conninfo_pair *pairs, size_t count, struct buf *ret,
                    struct err *err);

/* The same connection to another server: host, hostaddr and port come from the conninfo `server`, and a user and a
 * database where conninfo has none. Nothing else in another node's conninfo counts. Size CONNINFO_SIZE. */
int conninfo_to_server(const char *conninfo, const char *server, char *ret_text, struct err *err);

/* The keys that name a file of the host that connects; NULL-terminated. */
extern const char *const conninfo_file_keys[];
/* The value of a key; empty: there is none. */
void conninfo_value(const char *conninfo, const char *key, char *ret, size_t size);
/* Puts the files that this node's conninfo names into another node's. Size CONNINFO_SIZE. */
void conninfo_take_own_files(char *other, const char *own);
/* The same for one key. */
void conninfo_take_own(char *other, const char *own, const char *key);

/* primary_conninfo towards an upstream: its conninfo with this node's name as application_name, the replication user
 * and passfile of this node, and timeouts that show a dead peer within seconds. dbname is left out, except for servers
 * that copy logical slots over that connection string (sync_replication_slots, from CONNINFO_DBNAME_MAJOR on); WAL
 * receivers ignore it. */
#define CONNINFO_DBNAME_MAJOR 17
/*
 * From this version on there is wal_sender_shutdown_timeout, which settings_text.c limits. A standby's connection is
 * exempt. Otherwise a subscriber that hangs would use up its time too, and a switchover's target would not receive the
 * last WAL.
 */
#define SHUTDOWN_TIMEOUT_MAJOR 19
int conninfo_for_upstream(const char *conninfo, const char *node_name, const char *replication_user,
                          const char *passfile, unsigned major, struct buf *ret, struct err *err);

/* For a program's command line: conninfo with this user (empty: its own), passfile and the demands of
 * known_servers.h, but without a password, because all users of the host can read command lines. ret_env gets the
 * password as "PGPASSWORD=...", or is empty. Size CONNINFO_ENV_SIZE. */
#define CONNINFO_ENV_SIZE (CONNINFO_SIZE + 16)
int conninfo_for_program(const char *conninfo, const char *user, const char *passfile, struct buf *ret, char *ret_env,
                         struct err *err);

/* True for a numeric IPv4 or IPv6 address or a socket directory: libpq resolves nothing then. */
bool conninfo_is_numeric(const char *host);

#endif
