/*
 * rights.h - what raftmgr's role needs in PostgreSQL if it is no superuser: how to find what it lacks, and the
 * statements that give it. `rmctl init`, --superuser and status all use this one list.
 *
 * Rights on functions and views belong to one database: that of `conninfo`. They reach the standbys with the WAL.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_RIGHTS_H
#define RAFTMGR_PG_CONNECTIONS_RIGHTS_H

#include "base/buf.h"
#include "core/problems/traits.h"
#include "pg/connections/conn.h"

#define RIGHTS_SQL_MAX 8192
#define RIGHTS_NAME_SIZE (2 * NAME_SIZE + 2) /* a name in quotes */

/* In the order in which they are given. */
enum right {
    RIGHT_INHERIT,
    RIGHT_REPLICATION,
    RIGHT_MONITOR,
    RIGHT_CHECKPOINT,
    RIGHT_CHECKPOINT_FUNCTION,
    RIGHT_CHECKPOINT_IN_SQL,
    RIGHT_REWIND,
    RIGHT_REWIND_TABLE,
    RIGHT_TEST_COMMIT,
    RIGHT_MAKE_SCHEMA,
    RIGHT_USE_SCHEMA,
    RIGHT_FILE_VIEWS,
    RIGHT_SUBSCRIPTIONS,
    RIGHT_CONFIGURATION_FUNCTION,
    RIGHT_RESERVED,
    RIGHT_QUIET,
    RIGHT_COUNT
};

struct rights {
    char role[RIGHTS_NAME_SIZE]; /* both as SQL writes them */
    char database[RIGHTS_NAME_SIZE];
    bool lacks[RIGHT_COUNT]; /* a superuser lacks none */
    bool grant_inherits;     /* each GRANT of a role says whether its rights are inherited: PostgreSQL 16 and later */
    bool floods_audit;       /* pgaudit logs each query of the session that has asked */
    bool floods_log;         /* the server logs each query of the session that has asked */
};

/* Appends a query, with a final zero. role: an SQL expression for the name of the role. */
void rights_query(const char *role, struct buf *ret_sql);
/* Reads its answer. False: there is no such role. */
bool rights_read(const PGresult *rows, struct rights *ret);

/* Appends the statements by which a superuser gives one right, with a final zero. */
void rights_statement(const struct rights *rights, enum right right, struct buf *ret_sql);
/* The same for people: one that is too long for a line is only described. */
void rights_summary(const struct rights *rights, enum right right, char ret[TEXT_SIZE]);
/* What the role lacks, for people, each with its remedy. Rights that only help are left out. */
void rights_tell(const struct rights *rights, struct lacking_rights *ret);

bool rights_is_superuser(const PGconn *connection);
/* What writes a checkpoint in a session, by its answer to the question; NULL: it has given none. Neither needs
 * PL/pgSQL, which a server may be unable to load between an update of its package and its restart. */
const char *rights_checkpoint_question(void);
const char *rights_checkpoint_sql(const PGresult *answer);

/* Fills the current WAL segment. Unlike pg_switch_wal(), this needs no privilege. */
#define RIGHTS_FILL_SEGMENT_SQL                                                                                        \
    "SELECT count(pg_logical_emit_message(false, 'raftmgr', repeat(' ', 8000))) FROM pg_settings, generate_series(0,"  \
    " (setting::int8 - (pg_current_wal_insert_lsn() - '0/0')::int8 % setting::int8) / 8000)"                           \
    " WHERE name = 'wal_segment_size'"

#endif
