/*
 * schema_sql.c - the rows of repmgr's tables in plain SQL. See schema_sql.h.
 *
 * The statements run every few seconds, so that rows that a person has changed or deleted are restored. Only rows that
 * differ are written: a run without a difference writes no WAL.
 */
#include "pg/repmgr/schema_sql.h"

#include "core/words/units.h"

static void schema_sql_put_literal(PGconn *connection, struct buf *sql, const char *text)
{
    char *quoted = PQescapeLiteral(connection, text, strlen(text));

    /* Text that is not valid in the client's encoding cannot be quoted: it is not stored at all. */
    buf_add(sql, quoted ? quoted : "''");
    PQfreemem(quoted);
}

static void schema_sql_put_or_null(PGconn *connection, struct buf *sql, const char *text)
{
    if (text[0])
        schema_sql_put_literal(connection, sql, text);
    else
        buf_add(sql, "NULL");
}

static void schema_sql_put_node(PGconn *connection, struct buf *sql, const struct pg_schema_node *node)
{
    buf_print(sql, "(%" PRId64 ",", (int64_t)node->node_id);
    if (node->upstream_node_id)
        buf_print(sql, "%" PRId64, (int64_t)node->upstream_node_id);
    else
        buf_add(sql, "NULL::int");
    buf_add(sql, node->active ? ",true," : ",false,");
    schema_sql_put_literal(connection, sql, node->node_name);
    buf_add(sql, ",");
    schema_sql_put_literal(connection, sql, node->type);
    buf_add(sql, ",");
    schema_sql_put_literal(connection, sql, node->location);
    buf_print(sql, ",%" PRId64 ",", (int64_t)node->priority);
    schema_sql_put_literal(connection, sql, node->conninfo);
    buf_add(sql, ",");
    schema_sql_put_literal(connection, sql, node->repluser);
    buf_add(sql, ",");
    schema_sql_put_or_null(connection, sql, node->slot_name);
    buf_add(sql, "::text,");
    schema_sql_put_literal(connection, sql, node->config_file);
    buf_add(sql, ")");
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
        buf_add(sql, "DELETE FROM repmgr.nodes;");
        return;
    }
    buf_add(sql, "SET CONSTRAINTS ALL DEFERRED; WITH v (" COLUMNS ") AS (VALUES ");
    for (uint32_t i = 0; i < schema->node_count && i < MEMBERS_MAX; i++) {
        if (i > 0)
            buf_add(sql, ",");
        schema_sql_put_node(connection, sql, &schema->nodes[i]);
    }
    /* INSERT alone, with ON CONFLICT DO UPDATE, would lock each row, which writes WAL even if the row is as it should
     * be. */
    buf_add(sql, "), gone AS (DELETE FROM repmgr.nodes WHERE node_id NOT IN (SELECT node_id FROM v))"
                 ", changed AS (UPDATE repmgr.nodes AS n SET (" COLUMNS ") = ROW(" COLUMNS_OF(
                     "v") ") FROM v"
                          " WHERE n.node_id = v.node_id AND (" COLUMNS_OF("n") ") IS DISTINCT FROM (" COLUMNS_OF(
                              "v") "))"
                                   " INSERT INTO repmgr.nodes (" COLUMNS ") SELECT " COLUMNS " FROM v"
                                   " WHERE node_id NOT IN (SELECT node_id FROM repmgr.nodes);");
}

static void schema_sql_put_event(PGconn *connection, struct buf *sql, const struct pg_schema_event *event, uint32_t no)
{
    buf_print(sql, "%s(%" PRIu32 ",%" PRId32 ",", no > 0 ? "," : "", no, event->node_id);
    schema_sql_put_literal(connection, sql, event->event);
    buf_print(sql, "::text,%s,'epoch'::timestamptz + %" PRId64 " * interval '1 microsecond',",
              event->successful ? "true" : "false", event->at_us);
    schema_sql_put_or_null(connection, sql, event->details);
    buf_add(sql, "::text)");
}

/* The table has no index, and may have the events of many years. So it is read once for all of them. */
static void schema_sql_put_events(PGconn *connection, struct buf *sql, const struct pg_schema *schema)
{
    buf_add(sql,
            "BEGIN; SET LOCAL lock_timeout = '2s'; WITH v (no, node_id, event, successful, at, details) AS (VALUES ");
    for (uint32_t i = 0; i < schema->event_count && i < SCHEMA_EVENTS_MAX; i++)
        schema_sql_put_event(connection, sql, &schema->events[i], i);
    buf_print(
        sql,
        "), known AS MATERIALIZED (SELECT -1 AS no, node_id, event, event_timestamp AS at FROM repmgr.events"
        " WHERE event_timestamp BETWEEN (SELECT min(at) - interval '1s' FROM v) AND (SELECT max(at) + interval '1s'"
        " FROM v) UNION ALL SELECT no, node_id, event, at FROM v)"
        " INSERT INTO repmgr.events (node_id, event, successful, event_timestamp, details)"
        " SELECT node_id, event, successful, at, details FROM v WHERE NOT EXISTS (SELECT FROM known AS k"
        " WHERE k.no < v.no AND k.node_id = v.node_id AND k.event = v.event"
        " AND k.at BETWEEN v.at - interval '%d microseconds' AND v.at + interval '%d microseconds')"
        " ORDER BY no; COMMIT;",
        SCHEMA_SAME_US, SCHEMA_SAME_US);
}

void schema_sql(PGconn *connection, const struct pg_schema *schema, struct buf *ret)
{
    /* Scripts find the primary in repmgr.nodes, so that is committed first. */
    buf_add(ret, "BEGIN; SET LOCAL lock_timeout = '2s';");
    schema_sql_put_nodes(connection, ret, schema);
    buf_add(ret, "COMMIT;");
    if (schema->event_count > 0)
        schema_sql_put_events(connection, ret, schema);
    /* This table has no key. If it is another role's, and published, it must not hold up the others. */
    buf_add(ret, "SET LOCAL lock_timeout = '2s'; INSERT INTO repmgr.voting_term (term) SELECT ");
    buf_print(ret,
              "%" PRId64
              " WHERE NOT EXISTS (SELECT FROM repmgr.voting_term); UPDATE repmgr.voting_term SET term = %" PRId64
              " WHERE term <> %" PRId64 ";",
              (int64_t)schema->voting_term, (int64_t)schema->voting_term, (int64_t)schema->voting_term);
    buf_put_u8(ret, 0);
}

static int64_t schema_sql_difference(struct lsn ahead, struct lsn behind)
{
    return ahead.at > behind.at ? (int64_t)(ahead.at - behind.at) : 0;
}

/* Nothing depends on the rows of progress: their commit does not even wait for the local disk. */
#define PROGRESS_BEGIN "SET LOCAL synchronous_commit = off; SET LOCAL lock_timeout = '500ms';"

void schema_sql_progress(const struct pg_schema *schema, struct buf *ret)
{
    buf_add(ret,
            PROGRESS_BEGIN " INSERT INTO repmgr.monitoring_history (primary_node_id, standby_node_id, last_monitor_time"
                           ", last_apply_time, last_wal_primary_location, last_wal_standby_location, replication_lag"
                           ", apply_lag) VALUES ");
    for (uint32_t i = 0; i < schema->progress_count && i < MEMBERS_MAX; i++) {
        const struct pg_schema_progress *row = &schema->progress[i];
        buf_print(ret,
                  "%s%" PRId64 ",%" PRId64 ",now(),now() - %" PRId64
                  " * interval '1 microsecond','%s'::pg_lsn,'%s'::pg_lsn,%" PRId64 ",%" PRId64 ")",
                  i > 0 ? ",(" : "(", (int64_t)schema->primary_node_id, (int64_t)row->node_id, (int64_t)row->lag_us,
                  lsn_to_text(schema->primary_end).text, lsn_to_text(row->received).text,
                  (int64_t)schema_sql_difference(schema->primary_end, row->received),
                  (int64_t)schema_sql_difference(row->received, row->replayed));
    }
    buf_put_u8(ret, 0);
}

void schema_sql_trim(const struct pg_schema *schema, struct buf *ret)
{
    buf_print(ret, "%s%" PRId64 ") ORDER BY last_monitor_time LIMIT %" PRId64 " FOR UPDATE SKIP LOCKED))",
              PROGRESS_BEGIN " DELETE FROM repmgr.monitoring_history WHERE ctid = ANY (ARRAY(SELECT ctid"
                             " FROM repmgr.monitoring_history WHERE last_monitor_time < now()"
                             " - make_interval(days => ",
              (int64_t)schema->progress_days, (int64_t)SCHEMA_TRIM_ROWS);
    buf_put_u8(ret, 0);
}
