/* schema_sql.h - the statements that make the repmgr schema equal to a committed state. */
#ifndef RAFTMGR_PG_SCHEMA_SQL_H
#define RAFTMGR_PG_SCHEMA_SQL_H

#include <libpq-fe.h>

#include "base/buf.h"
#include "pg/repmgr/schema.h"

#define SCHEMA_SQL_MAX (1024 * 1024)

/* Appends the query for the tables, views and functions that are missing (schema_objects.c). It needs no PL/pgSQL. */
void schema_objects_question(struct buf *ret);
/* Appends the statements that make them, by the answer; "" if all are there. */
void schema_objects_sql(const PGresult *answer, struct buf *ret);

/* Appends statements that set the rows of the tables. They are sent as one query, with a transaction for each table.
 * Literals are quoted by this connection. Nothing is written where the rows are as they should be. */
void schema_sql(PGconn *connection, const struct pg_schema *schema, struct buf *ret);

/* Appends the statements that add the progress of the standbys to repmgr.monitoring_history. */
void schema_sql_progress(const struct pg_schema *schema, struct buf *ret);

/* Appends the statement that deletes some of the rows that are too old: SCHEMA_TRIM_ROWS at most. */
#define SCHEMA_TRIM_ROWS 1000
void schema_sql_trim(const struct pg_schema *schema, struct buf *ret);

#endif
