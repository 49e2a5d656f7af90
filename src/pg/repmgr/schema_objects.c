/*
 * schema_objects.c - the tables, views and functions of the repmgr schema, in plain SQL. See schema_sql.h.
 *
 * Each object is made only when it is missing. IF NOT EXISTS alone would ask for rights that are not needed then. Where
 * the real extension owns the schema, all of these objects exist, and nothing is changed. No object has a name of our
 * own, since the extension could not be dropped then.
 *
 * Clients of repmgr call the functions to show the state of a node's daemon. Functions are the same on all nodes, but
 * the sessions of a server are its own. So raftmgrd describes itself in the application_name of the session that it
 * keeps open (status_query.h). That session ends when the daemon dies. Only roles that may monitor the server count, so
 * that other users cannot pretend to be the daemon.
 */
#include "pg/repmgr/schema_sql.h"

#include "pg/status/status_query.h"

#define OBJECT(missing, make)                                                                                          \
    {                                                                                                                  \
        missing, make ";"                                                                                              \
    }

/* Replaces an older version of our own function, but no function of the extension or of another role. */
#define FUNCTION(signature, returns, language, body)                                                                   \
    OBJECT("NOT EXISTS (SELECT FROM pg_proc JOIN pg_language AS l ON l.oid = prolang"                                  \
           " WHERE pg_proc.oid = to_regprocedure('" signature "')"                                                     \
           " AND (lanname = 'c' OR prosrc = $body$" body "$body$ OR NOT pg_has_role(proowner, 'usage')))",             \
           "CREATE OR REPLACE FUNCTION " signature " RETURNS " returns " LANGUAGE " language " AS $body$" body         \
           "$body$")

/* PostgreSQL updates and deletes no row of a published table that has neither a key nor a replica identity. If a dump
 * holds the table, the next connection tries again. */
#define IDENTITY(table)                                                                                                \
    OBJECT("EXISTS (SELECT FROM pg_class WHERE oid = to_regclass('repmgr." table "') AND relreplident = 'd'"           \
           " AND pg_has_role(relowner, 'usage') AND EXISTS (SELECT FROM pg_publication))",                             \
           "DO $$ BEGIN SET LOCAL lock_timeout = '200ms'; ALTER TABLE repmgr." table                                   \
           " REPLICA IDENTITY FULL; EXCEPTION WHEN lock_not_available THEN NULL; END $$")

/* A connection by the conninfo of a witness leads to another node's server. Its application_name has the process id of
 * the witness' daemon. */
#define WITNESS_PID "substring(current_setting('application_name') from '^" SCHEMA_WITNESS_NAME "([0-9]+)$')::int"

#define DAEMON                                                                                                         \
    " FROM pg_stat_get_activity(NULL) WHERE application_name ~ '" DAEMON_NAME_PATTERN "'"                              \
    " AND pg_has_role(usesysid, 'pg_monitor', 'usage') ORDER BY backend_start DESC LIMIT 1"
#define DAEMON_FIELD(number) "(regexp_match(application_name, '" DAEMON_NAME_PATTERN "'))[" number "]"

/* clang-format off */
static const struct {
    const char *missing;
    const char *make;
} objects[] = {
    OBJECT("to_regnamespace('repmgr') IS NULL", "CREATE SCHEMA repmgr"),
    OBJECT("to_regclass('repmgr.nodes') IS NULL",
           "CREATE TABLE repmgr.nodes ("
           " node_id INTEGER PRIMARY KEY,"
           " upstream_node_id INTEGER NULL REFERENCES repmgr.nodes (node_id) DEFERRABLE,"
           " active BOOLEAN NOT NULL DEFAULT TRUE,"
           " node_name TEXT NOT NULL,"
           " type TEXT NOT NULL CHECK (type IN ('primary', 'standby', 'witness', 'bdr')),"
           " location TEXT NOT NULL DEFAULT 'default',"
           " priority INT NOT NULL DEFAULT 100,"
           " conninfo TEXT NOT NULL,"
           " repluser VARCHAR(63) NOT NULL,"
           " slot_name TEXT NULL,"
           " config_file TEXT NOT NULL)"),
    OBJECT("to_regclass('repmgr.events') IS NULL",
           "CREATE TABLE repmgr.events ("
           " node_id INTEGER NOT NULL,"
           " event TEXT NOT NULL,"
           " successful BOOLEAN NOT NULL DEFAULT TRUE,"
           " event_timestamp TIMESTAMP WITH TIME ZONE NOT NULL DEFAULT CURRENT_TIMESTAMP,"
           " details TEXT NULL)"),
    OBJECT("to_regclass('repmgr.monitoring_history') IS NULL",
           "CREATE TABLE repmgr.monitoring_history ("
           " primary_node_id INTEGER NOT NULL,"
           " standby_node_id INTEGER NOT NULL,"
           " last_monitor_time TIMESTAMP WITH TIME ZONE NOT NULL,"
           " last_apply_time TIMESTAMP WITH TIME ZONE,"
           " last_wal_primary_location PG_LSN NOT NULL,"
           " last_wal_standby_location PG_LSN,"
           " replication_lag BIGINT NOT NULL,"
           " apply_lag BIGINT NOT NULL)"),
    OBJECT("to_regclass('repmgr.idx_monitoring_history_time') IS NULL",
           "CREATE INDEX idx_monitoring_history_time ON repmgr.monitoring_history"
           " (last_monitor_time, standby_node_id)"),
    OBJECT("to_regclass('repmgr.voting_term') IS NULL", "CREATE TABLE repmgr.voting_term (term INT NOT NULL)"),
    OBJECT("to_regclass('repmgr.voting_term_restrict') IS NULL",
           "CREATE UNIQUE INDEX voting_term_restrict ON repmgr.voting_term ((TRUE))"),
    OBJECT("NOT EXISTS (SELECT FROM pg_rules WHERE schemaname = 'repmgr' AND rulename = 'voting_term_delete')",
           "CREATE RULE voting_term_delete AS ON DELETE TO repmgr.voting_term DO INSTEAD NOTHING"),
    IDENTITY("voting_term"),
    IDENTITY("monitoring_history"),
    IDENTITY("events"),
    OBJECT("to_regclass('repmgr.show_nodes') IS NULL",
           "CREATE VIEW repmgr.show_nodes AS SELECT n.node_id, n.node_name, n.active, n.upstream_node_id,"
           " u.node_name AS upstream_node_name, n.type, n.priority, n.conninfo"
           " FROM repmgr.nodes n LEFT JOIN repmgr.nodes u ON n.upstream_node_id = u.node_id"),
    FUNCTION("repmgr.standby_get_last_updated()", "timestamptz", "sql STABLE",
             "SELECT max(last_monitor_time) FROM repmgr.monitoring_history"),
    OBJECT("to_regclass('repmgr.replication_status') IS NULL",
           "CREATE VIEW repmgr.replication_status AS SELECT m.primary_node_id, m.standby_node_id,"
           " n.node_name AS standby_name, n.type AS node_type, n.active, m.last_monitor_time,"
           " CASE WHEN n.type = 'standby' THEN m.last_wal_primary_location END AS last_wal_primary_location,"
           " m.last_wal_standby_location,"
           " CASE WHEN n.type = 'standby' THEN pg_size_pretty(m.replication_lag) END AS replication_lag,"
           " CASE WHEN n.type = 'standby' THEN CASE WHEN m.replication_lag > 0 THEN age(now(), m.last_apply_time)"
           " ELSE '0'::interval END END AS replication_time_lag,"
           " CASE WHEN n.type = 'standby' THEN pg_size_pretty(m.apply_lag) END AS apply_lag,"
           " age(now(), CASE WHEN pg_is_in_recovery() THEN repmgr.standby_get_last_updated()"
           " ELSE m.last_monitor_time END) AS communication_time_lag"
           " FROM repmgr.monitoring_history m JOIN repmgr.nodes n ON m.standby_node_id = n.node_id"
           " WHERE (m.standby_node_id, m.last_monitor_time) IN (SELECT h.standby_node_id, max(h.last_monitor_time)"
           " FROM repmgr.monitoring_history h GROUP BY 1)"),
    FUNCTION("repmgr.get_repmgrd_pid()", "int", "sql STABLE",
             "SELECT coalesce(" WITNESS_PID ", (SELECT " DAEMON_FIELD("1") "::int" DAEMON "), -1)"),
    FUNCTION("repmgr.get_local_node_id()", "int", "sql STABLE",
             "SELECT coalesce((SELECT " DAEMON_FIELD("2") "::int" DAEMON "), -1)"),
    FUNCTION("repmgr.get_upstream_node_id()", "int", "sql STABLE",
             "SELECT coalesce((SELECT nullif(" DAEMON_FIELD("3") "::int, 0)" DAEMON "), -1)"),
    /* The conninfo of a witness that is down leads to no server. */
    FUNCTION("repmgr.repmgrd_is_running()", "bool", "sql STABLE",
             "SELECT " WITNESS_PID " IS NOT NULL OR EXISTS (SELECT" DAEMON ")"),
    FUNCTION("repmgr.repmgrd_is_paused()", "bool", "sql STABLE",
             "SELECT coalesce((SELECT " DAEMON_FIELD("4") " IS NOT NULL" DAEMON "), false)"),
    /* An idle primary sends a sign of life every five seconds, which is half of wal_receiver_timeout. */
    FUNCTION("repmgr.get_upstream_last_seen()", "int", "sql STABLE",
             "SELECT coalesce(" WITNESS_PID " * 0, (SELECT CASE WHEN age < 6 THEN 0 ELSE floor(age)::int END"
             " FROM pg_stat_get_wal_receiver(), extract(epoch FROM clock_timestamp() - last_msg_receipt_time) AS age"
             " WHERE age IS NOT NULL), -1)"),
    FUNCTION("repmgr.get_wal_receiver_pid()", "int", "sql STABLE",
             "SELECT coalesce((SELECT pid FROM pg_stat_get_wal_receiver()), 0)"),
    FUNCTION("repmgr.repmgrd_pause(boolean)", "void", "plpgsql",
             "BEGIN RAISE EXCEPTION 'raftmgr manages this cluster, and pauses all nodes at once'"
             " USING HINT = 'run \"rmctl pause\" or \"rmctl unpause\" on any node'; END"),
};
/* clang-format on */

void schema_objects_question(struct buf *ret)
{
    for (size_t i = 0; i < ARRAY_LEN(objects); i++) {
        const char *before = i == 0 ? "SELECT " : ", ";
        buf_print(ret, "%s%s", before, objects[i].missing);
    }
    buf_put_u8(ret, 0);
}

void schema_objects_sql(const PGresult *answer, struct buf *ret)
{
    for (size_t i = 0; i < ARRAY_LEN(objects); i++)
        if (PQgetvalue(answer, 0, (int)i)[0] == 't')
            buf_add(ret, objects[i].make);
    buf_put_u8(ret, 0);
}
