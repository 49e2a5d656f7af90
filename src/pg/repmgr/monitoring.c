/* monitoring.c - see monitoring.h. */
#include "pg/repmgr/monitoring.h"

#include <stdlib.h>

#include "pg/connections/client.h"

#define WHERE                                                                                                          \
    " FROM repmgr.monitoring_history WHERE last_monitor_time <= now() - make_interval(days => $1::int)"                \
    " AND $2::int IN (0, standby_node_id)"

static PGconn *monitoring_connect(const struct monitoring_rows *rows, struct err *err)
{
    const char *keys[] = { "dbname", "fallback_application_name", "connect_timeout", "options", "passfile", NULL };
    const char *values[] = {
        rows->conninfo,
        "rmctl",
        "10",
        "-c search_path= -c synchronous_commit=local -c lock_timeout=10s",
        rows->passfile[0] ? rows->passfile : NULL,
        NULL,
    };

    return client_connect(keys, values, "the primary", err);
}

static PGresult *monitoring_query(PGconn *connection, const struct monitoring_rows *rows, const char *sql,
                                  const char *what, struct err *err)
{
    char days[16];
    char node[16];
    const char *values[] = { days, node };

    (void)snprintf(days, sizeof days, "%" PRId32, rows->keep_days);
    (void)snprintf(node, sizeof node, "%" PRId32, rows->standby_id);
    return client_query(connection, sql, ARRAY_LEN(values), values, what, err);
}

int monitoring_count(const struct monitoring_rows *rows, int64_t *ret_count, struct err *err)
{
    AUTO_CONNECTION connection = monitoring_connect(rows, err);

    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS result =
        monitoring_query(connection, rows, "SELECT count(*)" WHERE, "could not count the monitoring records", err);
    if (!result)
        return -ERR_DB_QUERY;
    *ret_count = strtoll(PQgetvalue(result, 0, 0), NULL, 10);
    return 0;
}

int monitoring_delete(const struct monitoring_rows *rows, bool *ret_vacuumed, struct err *err)
{
    AUTO_CONNECTION connection = monitoring_connect(rows, err);
    long deleted = 1;

    if (!connection)
        return -ERR_DB_CONN;
    while (deleted > 0) {
        AUTO_ROWS result = monitoring_query(
            connection, rows,
            "DELETE FROM repmgr.monitoring_history WHERE ctid = ANY (ARRAY(SELECT ctid" WHERE " LIMIT 20000))",
            "could not delete the monitoring records", err);
        if (!result)
            return -ERR_DB_QUERY;
        deleted = strtol(PQcmdTuples(result), NULL, 10);
    }
    AUTO_ROWS vacuum = PQexec(connection, "VACUUM repmgr.monitoring_history");
    *ret_vacuumed = PQresultStatus(vacuum) == PGRES_COMMAND_OK;
    return 0;
}
