/*
 * pgbouncer_databases.h - which databases of a PgBouncer still wait for a replaced primary, and the commands that free
 * them.
 *
 * After a RELOAD, PgBouncer keeps a server connection until its transaction ends. A lost or frozen host never ends it.
 * Only KILL does, and KILL also closes the idle clients of the database, and pauses it. So a database is killed only if
 * the RELOAD has changed its server, and a connection to the former one is still in use. A RESUME follows each KILL.
 * A database is spared if its KILL could end the PgBouncer, and pgbouncer_kill.h cannot prevent that.
 */
#ifndef RAFTMGR_PG_PGBOUNCER_DATABASES_H
#define RAFTMGR_PG_PGBOUNCER_DATABASES_H

#include <libpq-fe.h>

#include "pg/connections/conninfo.h"

#define PGBOUNCER_DATABASE_COMMAND_SIZE (2 * NAME_SIZE + 16)

struct pgbouncer_database;

struct pgbouncer_databases {
    struct pgbouncer_database *at;
    size_t count;
    bool kill_is_safe;      /* at any moment, in this version */
    bool survives_cancels;  /* a KILL may meet a cancel request */
    char spared[NAME_SIZE]; /* one whose transactions are left waiting; "": none. It outlasts a release */
};

/* Takes SHOW DATABASES from before the RELOAD. resume: the databases that are paused were killed by an earlier task. */
void pgbouncer_databases_read(struct pgbouncer_databases *databases, const PGresult *rows, bool resume);
/* Takes SHOW DATABASES from after the RELOAD. A database that led to the present primary before is spared. */
void pgbouncer_databases_compare(struct pgbouncer_databases *databases, const PGresult *rows,
                                 const struct conninfo_facts *primary);
void pgbouncer_databases_take_version(struct pgbouncer_databases *databases, const PGresult *rows);
/* Takes SHOW SERVERS after that, or by itself to renew `spared`. Returns whether there is a database to kill. */
bool pgbouncer_databases_find_stuck(struct pgbouncer_databases *databases, const PGresult *rows);

/* The next KILL or RESUME, and its database; NULL: none. may_kill: the PgBouncer has the mark that a KILL needs. */
const char *pgbouncer_databases_next(struct pgbouncer_databases *databases, bool may_kill, char *ret_command,
                                     size_t size);

void pgbouncer_databases_release(struct pgbouncer_databases *databases);

void pgbouncer_database_command(const char *verb, const char *database, char *ret_command, size_t size);
/* A row of this answer has both values. */
bool pgbouncer_rows_have(const PGresult *rows, const char *column, const char *value, const char *other_column,
                         const char *other_value);
/* By the answer to SHOW STATE, DATABASES or POOLS: why no client gets through, with the remedy; NULL: some may. */
const char *pgbouncer_rows_block(const char *command, const PGresult *rows);
/* The value in the answer to SHOW CONFIG; "": it has no such setting. */
const char *pgbouncer_find_setting(const PGresult *rows, const char *name);
/* SHOW SOCKETS has a client that is logging in to the database, and that a KILL would leave behind. */
bool pgbouncer_sockets_log_in(const PGresult *rows, const char *database);
/* SHOW SERVERS has a cancel request of the database that is on its way. */
bool pgbouncer_servers_cancel(const PGresult *rows, const char *database);

#endif
