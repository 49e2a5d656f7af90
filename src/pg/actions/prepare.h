/*
 * prepare.h - prepares a PostgreSQL server for a cluster: the steps of `rmctl init`, one call each. They block.
 *
 * The caller acts as the server's owner, whom PostgreSQL lets in through its socket.
 */
#ifndef RAFTMGR_PG_ACTIONS_PREPARE_H
#define RAFTMGR_PG_ACTIONS_PREPARE_H

#include "base/err.h"
#include "core/types.h"

#define PREPARE_ROLE "repmgr"       /* the role and the database */
#define PREPARE_FOLLOWER "raftmgr_" /* with its tag, those of a standby cluster */

struct prepare_facts {
    bool is_standby;
    bool has_role;
    unsigned clients;   /* other connections */
    unsigned databases; /* besides those that each new server has */
    unsigned standbys;  /* physical replication connections and slots */
    unsigned data_mb;
    bool has_tls;
    bool has_checksums;
    bool needs_restart; /* a setting has to change that takes effect at a start only */
    char config_file[PATH_SIZE], hba_file[PATH_SIZE], data_directory[PATH_SIZE];
};

/* user: the owner of the server, which is its first superuser. ERR_DB_CONN, ERR_DB_QUERY. */
int prepare_read(int port, const char *user, struct prepare_facts *ret, struct err *err);

/* Gets a sentence for each change that was made. */
typedef void prepare_told_fn(const char *change);

/* Makes the role and the database if they are missing, and changes the settings that prepare_read() looked at. A
 * new role is no superuser, and gets the rights of rights.h. The server gets only a hash of the password. */
int prepare_server(int port, const char *user, const char *password, prepare_told_fn *told, struct err *err);
/* Makes only the role and the database. */
int prepare_account(int port, const char *user, const char *password, prepare_told_fn *told, struct err *err);

/* Puts the settings of the server's command line, and PGPORT, into postgresql.auto.conf: raftmgrd gives it neither.
 * `lost` gets the name of a setting that cannot be kept. */
int prepare_keep_options(int port, const char *user, prepare_told_fn *told, prepare_told_fn *lost, struct err *err);

/* Gives a role that was there before the rights that it lacks. */
int prepare_rights(int port, const char *user, prepare_told_fn *told, struct err *err);

/* The names are plain words. */
struct prepare_rule {
    const char *dbname, *role;
    const char *method; /* a rule with scram-sha-256 counts as present too */
    bool has_tls;       /* the server is known to have ssl = on */
};

/* Puts a rule at the beginning of pg_hba.conf that lets the role in from the networks of this host, with its password.
 * It is for TLS only if the file demands TLS of others. Does nothing if the rule is there. It takes effect at the next
 * start or reload. Returns 1 if it has added the rule. */
int prepare_hba(const char *path, const struct prepare_rule *rule, struct err *err);
/* For a server with TLS: restricts that rule if the file has begun to demand TLS. rules: the text of hba_read().
 * Returns whether it has changed the file. */
bool prepare_hba_follow_tls(const char *path, const char *rules);
/* Like prepare_hba(), for any lines. A comment names the command of rmctl that has added them. */
int prepare_hba_rules(const char *path, const char *command, const char *rules, struct err *err);

/* The name needs no quotes in pg_hba.conf, a connection string or a password file. */
bool prepare_is_plain(const char *name);

#endif
