/*
 * schema_sql.c - the rows of repmgr's tables in plain SQL. See schema_sql.h.
 *
 * The statements run every few seconds, so that rows that a person has changed or deleted are restored. Only rows that
 * differ are written: a run without a difference writes no WAL.
 */
#include "pg/repmgr/schema_sql.h"

#include <stdlib.h>

static void schema_sql_put(struct buf *sql, const char *text)
{
    buf_put(sql, text, strlen(text));
}

static void schema_sql_put_literal(PGconn *connection, struct buf *sql, const char *text)
{
    char *quoted = PQescapeLiteral(connection, text, strlen(text));

    /* Text that is not valid in the client's encoding cannot be quoted: it is not stored at all. */
    schema_sql_put(sql, quoted ? quoted : "''");
    PQfreemem(quoted);
}

static void schema_sql_put_or_null(PGconn *connection, struct buf *sql, const char *text)
{
    if (text[0])
        schema_sql_put_literal(connection, sql, text);
    else
        schema_sql_put(sql, "NULL");
}

static void schema_sql_put_number(struct buf *sql, int64_t number)
{
    char text[32];

    (void)snprintf(text, sizeof text, "%" PRId64, number);
    schema_sql_put(sql, text);
}

static void schema_sql_put_node(PGconn *connection, struct buf *sql, const struct pg_schema_node *node)
{
    schema_sql_put(sql, "(");
    schema_sql_put_number(sql, node->node_id);
    schema_sql_put(sql, ",");
    if (node->upstream_node_id)
        schema_sql_put_number(sql, node->upstream_node_id);
    else
        schema_sql_put(sql, "NULL::int");
    schema_sql_put(sql, node->active ? ",true," : ",false,");
    schema_sql_put_literal(connection, sql, node->node_name);
    schema_sql_put(sql, ",");
    schema_sql_put_literal(connection, sql, node->type);
    schema_sql_put(sql, ",");
    schema_sql_put_literal(connection, sql, node->location);
    schema_sql_put(sql, ",");
    schema_sql_put_number(sql, node->priority);
    schema_sql_put(sql, ",");
    schema_sql_put_literal(connection, sql, node->conninfo);
    schema_sql_put(sql, ",");
    schema_sql_put_literal(connection, sql, node->repluser);
    schema_sql_put(sql, ",");
    schema_sql_put_or_null(connection, sql, node->slot_name);
    schema_sql_put(sql, "::text,");
    schema_sql_put_literal(connection, sql, node->config_file);
    schema_sql_put(sql, ")");
}

#define COLUMNS                                                                                                        \
    "node_id, upstream_node_id, active, node_name, type, location, priority, conninfo, repluser"                       \
    ", slot_name, config_file"
#define COLUMNS_OF(t)                                                                                                  \
    t ".node_id, " t ".upstream_node_id, " t ".active, " t ".node_name, " t ".type, " t ".location, " t                \
      ".priority, " t ".conninfo, " t ".repluser, " t ".slot_name, " t ".config_file"

static void schema_sql_put_nodes(PGconn *connection, struct buf *sql, const struct pg_schema *schema)
{
    if (schema->node_count == 0) {
        schema_sql_put(sql, "DELETE FROM repmgr.nodes;");
        return;
    }
    schema_sql_put(sql, "SET CONSTRAINTS ALL DEFERRED; WITH v (" COLUMNS ") AS (VALUES ");
    for (uint32_t i = 0; i < schema->node_count && i < MEMBERS_MAX; i++) {
        if (i > 0)
            schema_sql_put(sql, ",");
        schema_sql_put_node(connection, sql, &schema->nodes[i]);
    }
    /* INSERT alone, with ON CONFLICT DO UPDATE, would lock each row, which writes WAL even if the row is as it should
     * be. */
    schema_sql_put(sql, "), gone AS (DELETE FROM repmgr.nodes WHERE node_id NOT IN (SELECT node_id FROM v))"
                        ", changed AS (UPDATE repmgr.nodes AS n SET (" COLUMNS ") = ROW(" COLUMNS_OF(
                            "v") ") FROM v"
                                 " WHERE n.node_id = v.node_id AND (" COLUMNS_OF("n") ") IS DISTINCT FROM (" COLUMNS_OF(
                                     "v") "))"
                                          " INSERT INTO repmgr.nodes (" COLUMNS ") SELECT " COLUMNS " FROM v"
                                          " WHERE node_id NOT IN (SELECT node_id FROM repmgr.nodes);");
}

static void schema_sql_put_event(PGconn *connection, struct buf *sql, const struct pg_schema_event *event)
{
    schema_sql_put(sql, "INSERT INTO repmgr.events (node_id, event, successful, event_timestamp, details)"
                        " SELECT v.* FROM (VALUES (");
    schema_sql_put_number(sql, event->node_id);
    schema_sql_put(sql, ",");
    schema_sql_put_literal(connection, sql, event->event);
    schema_sql_put(sql,
                   event->successful ? "::text,true,'epoch'::timestamptz + " : "::text,false,'epoch'::timestamptz + ");
    schema_sql_put_number(sql, event->at_us);
    schema_sql_put(sql, " * interval '1 microsecond',");
    schema_sql_put_or_null(connection, sql, event->details);
    schema_sql_put(
        sql, "::text)) AS v (node_id, event, successful, at, details) WHERE NOT EXISTS (SELECT FROM repmgr.events e"
             " WHERE e.node_id = v.node_id AND e.event = v.event AND e.event_timestamp BETWEEN v.at - interval '");
    schema_sql_put_number(sql, SCHEMA_SAME_US);
    schema_sql_put(sql, " microseconds' AND v.at + interval '");
    schema_sql_put_number(sql, SCHEMA_SAME_US);
    schema_sql_put(sql, " microseconds');");
}

void schema_sql(PGconn *connection, const struct pg_schema *schema, struct buf *ret)
{
    schema_sql_put(ret, "BEGIN; SET LOCAL lock_timeout = '2s';");
    schema_sql_put_nodes(connection, ret, schema);
    for (uint32_t i = 0; i < schema->event_count && i < SCHEMA_EVENTS_MAX; i++)
        schema_sql_put_event(connection, ret, &schema->events[i]);
    /* This table has no key. If it is another role's, and published, it must not hold up the others. */
    schema_sql_put(ret, "COMMIT; SET LOCAL lock_timeout = '2s'; INSERT INTO repmgr.voting_term (term) SELECT ");
    schema_sql_put_number(ret, schema->voting_term);
    schema_sql_put(ret, " WHERE NOT EXISTS (SELECT FROM repmgr.voting_term); UPDATE repmgr.voting_term SET term = ");
    schema_sql_put_number(ret, schema->voting_term);
    schema_sql_put(ret, " WHERE term <> ");
    schema_sql_put_number(ret, schema->voting_term);
    schema_sql_put(ret, ";");
    buf_put_u8(ret, 0);
}

static void schema_sql_put_lsn(struct buf *sql, struct lsn lsn)
{
    char text[64];

    (void)snprintf(text, sizeof text, "'" LSN_FORMAT "'::pg_lsn", LSN_PARTS(lsn));
    schema_sql_put(sql, text);
}

static int64_t schema_sql_difference(struct lsn ahead, struct lsn behind)
{
    return ahead.at > behind.at ? (int64_t)(ahead.at - behind.at) : 0;
}

/* Nothing depends on the rows of progress: their commit does not even wait for the local disk. */
#define PROGRESS_BEGIN "SET LOCAL synchronous_commit = off; SET LOCAL lock_timeout = '500ms';"

void schema_sql_progress(const struct pg_schema *schema, struct buf *ret)
{
    schema_sql_put(ret, PROGRESS_BEGIN
                   " INSERT INTO repmgr.monitoring_history (primary_node_id, standby_node_id, last_monitor_time"
                   ", last_apply_time, last_wal_primary_location, last_wal_standby_location, replication_lag"
                   ", apply_lag) VALUES ");
    for (uint32_t i = 0; i < schema->progress_count && i < MEMBERS_MAX; i++) {
        const struct pg_schema_progress *row = &schema->progress[i];
        schema_sql_put(ret, i > 0 ? ",(" : "(");
        schema_sql_put_number(ret, schema->primary_node_id);
        schema_sql_put(ret, ",");
        schema_sql_put_number(ret, row->node_id);
        schema_sql_put(ret, ",now(),now() - ");
        schema_sql_put_number(ret, row->lag_us);
        schema_sql_put(ret, " * interval '1 microsecond',");
        schema_sql_put_lsn(ret, schema->primary_end);
        schema_sql_put(ret, ",");
        schema_sql_put_lsn(ret, row->received);
        schema_sql_put(ret, ",");
        schema_sql_put_number(ret, schema_sql_difference(schema->primary_end, row->received));
        schema_sql_put(ret, ",");
        schema_sql_put_number(ret, schema_sql_difference(row->received, row->replayed));
        schema_sql_put(ret, ")");
    }
    buf_put_u8(ret, 0);
}

void schema_sql_trim(const struct pg_schema *schema, struct buf *ret)
{
    schema_sql_put(ret, PROGRESS_BEGIN " DELETE FROM repmgr.monitoring_history WHERE ctid = ANY (ARRAY(SELECT ctid"
                                       " FROM repmgr.monitoring_history WHERE last_monitor_time < now()"
                                       " - make_interval(days => ");
    schema_sql_put_number(ret, schema->progress_days);
    schema_sql_put(ret, ") ORDER BY last_monitor_time LIMIT ");
    schema_sql_put_number(ret, SCHEMA_TRIM_ROWS);
    schema_sql_put(ret, " FOR UPDATE SKIP LOCKED))");
    buf_put_u8(ret, 0);
}
