/* patroni_server.c - the SQL of the move from Patroni. See patroni_server.h. */
#include "pg/patroni_server.h"

#include "base/memory.h"
#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"

static const char session_options[] =
    "-c search_path= -c statement_timeout=30s -c client_encoding=UTF8 " CONNINFO_READ_COMMITTED;

/* Whole rows of pg_replication_slots are taken, because its columns differ between the versions. A promoted server
 * marks the recovery settings as pending once they have left its files, which needs no restart. */
static const char describe_sql[] =
    "SELECT jsonb_build_object("
    " 'is_standby', pg_is_in_recovery(),"
    " 'streams', EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'),"
    " 'has_role', EXISTS (SELECT FROM pg_roles WHERE rolname = 'repmgr'),"
    " 'system_identifier', (SELECT system_identifier::text FROM pg_control_system()),"
    " 'needs_tls', current_setting('ssl')::bool AND EXISTS (SELECT FROM pg_hba_file_rules WHERE CASE auth_method"
    "  WHEN 'reject' THEN type = 'hostnossl' ELSE type = 'hostssl' AND 'replication' = ANY (database) END),"
    " 'pending', EXISTS (SELECT FROM pg_settings WHERE pending_restart"
    "  AND name !~ '^(recovery_target|restore_command)'),"
    " 'overridden', (SELECT json_agg(name) FROM pg_file_settings f JOIN pg_settings s USING (name)"
    "  WHERE s.source = 'command line' AND f.sourcefile ~ '/postgresql[.]auto[.]conf$' AND f.setting <> s.setting),"
    " 'slots', (SELECT json_agg(s) FROM pg_replication_slots s),"
    " 'senders', (SELECT json_agg(r) FROM (SELECT pid, r.application_name, r.usename, r.state,"
    "  replay_lsn IS NOT NULL AND datid IS NULL AS is_standby"
    "  FROM pg_stat_replication r JOIN pg_stat_activity USING (pid)) r))"
    " || (SELECT jsonb_object_agg(name, CASE vartype WHEN 'integer' THEN to_jsonb(setting::bigint)"
    "  WHEN 'bool' THEN to_jsonb(setting::bool) ELSE to_jsonb(setting) END) FROM pg_settings WHERE name IN ("
    "  'data_directory', 'hba_file', 'server_version_num', 'max_replication_slots', 'max_wal_senders',"
    "  'synchronous_standby_names', 'synchronous_commit', 'shared_preload_libraries', 'recovery_min_apply_delay',"
    "  'unix_socket_directories', 'stats_temp_directory', 'logging_collector', 'log_destination',"
    "  'default_transaction_read_only'))";

static const char drop_sql[] =
    "SELECT count(pg_drop_replication_slot(slot_name)) FROM pg_replication_slots s WHERE CASE slot_type"
    " WHEN 'physical' THEN $1::jsonb ? slot_name"
    " ELSE $2::jsonb ? slot_name AND pg_is_in_recovery() AND NOT active AND NOT to_jsonb(s) @> '{\"synced\": true}' "
    "END";

static const char make_sql[] =
    "SELECT count(pg_create_physical_replication_slot(name, true)) FROM json_array_elements_text($1::json) AS name"
    " WHERE name NOT IN (SELECT slot_name FROM pg_replication_slots)";

static const char slots_sql[] = "SELECT json_build_object('slots', json_agg(s)) FROM pg_replication_slots s";

char *patroni_server_describe(const char *superuser, struct err *err)
{
    const char *const keys[] = { "user", "dbname", "connect_timeout", "options", NULL };
    const char *const values[] = { superuser, "postgres", "10", session_options, NULL };
    AUTO_CONNECTION connection = client_connect(keys, values, "PostgreSQL as Patroni's superuser", err);
    AUTO_ROWS rows =
        connection ? client_query(connection, describe_sql, 0, NULL, "PostgreSQL refused a query", err) : NULL;
    char *text = rows ? strdup(PQgetvalue(rows, 0, 0)) : NULL;

    if (rows && !text)
        (void)err_set(err, ERR_MEMORY, "out of memory");
    return text;
}

/* Runs a query with up to two parameters. *ret gets its only value, for free(). ret may be NULL. */
static int patroni_server_ask(const char *conninfo, const char *passfile, const char *sql, const char *first,
                              const char *second, char **ret, struct err *err)
{
    const char *const keys[] = { "dbname", "passfile", "application_name", "connect_timeout", "options", NULL };
    const char *const values[] = { conninfo, passfile, "rmctl", "10", session_options, NULL };
    const char *const parameters[] = { first, second };
    AUTO_CONNECTION connection = client_connect(keys, values, "PostgreSQL", err);

    if (!connection)
        return PQpingParams(keys, values, 1) == PQPING_NO_RESPONSE ? -ERR_NOT_FOUND : -ERR_DB_CONN;
    AUTO_ROWS rows = client_query(connection, sql, (first != NULL) + (second != NULL), parameters,
                                  "PostgreSQL refused a query", err);
    if (rows && ret && !(*ret = strdup(PQgetvalue(rows, 0, 0))))
        return err_set(err, ERR_MEMORY, "out of memory");
    return rows ? 0 : -ERR_DB_QUERY;
}

int patroni_server_is_standby(const char *conninfo, const char *passfile, bool *ret, struct err *err)
{
    char *answer = NULL;

    int failed = patroni_server_ask(conninfo, passfile, "SELECT pg_is_in_recovery()", NULL, NULL, &answer, err);
    if (!failed)
        *ret = answer && answer[0] == 't';
    free(answer);
    return failed;
}

/* The startup process removes the file when it notices the promotion, which may be long before that ends. */
int patroni_server_awaits_primary(const char *conninfo, const char *passfile, bool *ret, struct err *err)
{
    static const char sql[] =
        "SELECT CASE WHEN (pg_stat_file('promote', true)).size IS NULL THEN EXISTS (SELECT FROM pg_stat_activity"
        " WHERE backend_type = 'startup' AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream',"
        " 'RecoveryApplyDelay', 'RecoveryPause')) ELSE false END";
    char *answer = NULL;

    int failed = patroni_server_ask(conninfo, passfile, sql, NULL, NULL, &answer, err);
    if (!failed)
        *ret = answer && answer[0] == 't';
    free(answer);
    return failed;
}

int patroni_server_drop_slots(const char *conninfo, const char *passfile, const char *names, const char *copies,
                              struct err *err)
{
    return patroni_server_ask(conninfo, passfile, drop_sql, names, copies, NULL, err);
}

int patroni_server_make_slots(const char *conninfo, const char *passfile, const char *names, struct err *err)
{
    return patroni_server_ask(conninfo, passfile, make_sql, names, NULL, NULL, err);
}

char *patroni_server_list_slots(const char *conninfo, const char *passfile, struct err *err)
{
    char *text = NULL;

    (void)patroni_server_ask(conninfo, passfile, slots_sql, NULL, NULL, &text, err);
    return text;
}

/* libpq gives no SQLSTATE for a failed connection, but each translation of the message for a missing rule names the
 * file. With sslmode = prefer, the message has the results of two attempts, and only one may lack a rule. */
enum tried_login patroni_server_try_login(const char *const *keys, const char *const *values, struct err *err)
{
    AUTO_CONNECTION connection = PQconnectdbParams(keys, values, 0);
    const char *message = PQerrorMessage(connection);

    if (PQstatus(connection) == CONNECTION_OK)
        return TRIED_ADMITTED;
    (void)client_set_error(err, ERR_DB_CONN, "the connection has failed", message);
    if (!connection || PQconnectionNeedsPassword(connection) || PQpingParams(keys, values, 0) != PQPING_OK)
        return TRIED_NOT_KNOWN;
    return strstr(message, "pg_hba.conf") && !PQconnectionUsedPassword(connection) ? TRIED_NO_RULE : TRIED_REFUSED;
}
