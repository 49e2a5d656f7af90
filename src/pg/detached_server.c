/* detached_server.c - see detached_server.h. */
#include "pg/detached_server.h"

#include "base/text_list.h"
#include "pg/actions/own_slots.h"
#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/known_servers.h"

#define LEFT_SQL                                                                                                       \
    "SELECT format('SELECT pg_drop_replication_slot(%L);', slot_name)"                                                 \
    " FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT active AND " OWN_SLOTS_OF_A_NODE " ORDER BY 1"

static PGconn *detached_server_connect(const struct settings *settings, struct err *err)
{
    const char *keys[] = { "dbname", "fallback_application_name", "connect_timeout", "options", "passfile", NULL };
    const char *values[] = {
        settings->conninfo,
        "rmctl",
        "10",
        "-c search_path= -c statement_timeout=10s " CONNINFO_READ_COMMITTED,
        settings->passfile[0] ? settings->passfile : NULL,
        NULL,
    };
    PGconn *connection = known_server_open(PQconnectdbParams, keys, values);

    if (PQstatus(connection) == CONNECTION_OK)
        return connection;
    (void)client_set_error(err, ERR_DB_CONN, "could not connect to the server of this node",
                           PQerrorMessage(connection));
    PQfinish(connection);
    return NULL;
}

/* ret: a list of the first column. */
static int detached_server_ask(PGconn *connection, const char *sql, char *ret, size_t size, struct err *err)
{
    AUTO_ROWS rows = PQexec(connection, sql);

    if (PQresultStatus(rows) != PGRES_TUPLES_OK)
        return client_set_error(err, ERR_DB_QUERY, "the server of this node refused a query",
                                PQerrorMessage(connection));
    ret[0] = '\0';
    for (int i = 0; i < PQntuples(rows); i++)
        text_list_join(ret, size, " ", "%s", PQgetvalue(rows, i, 0));
    return 0;
}

int detached_server_look(const struct settings *settings, bool *ret_standby, struct err *err)
{
    AUTO_CONNECTION connection = detached_server_connect(settings, err);
    char answer[NAME_SIZE];

    if (!connection)
        return -ERR_DB_CONN;
    int failed = detached_server_ask(connection, "SELECT pg_is_in_recovery()", answer, sizeof answer, err);
    *ret_standby = !failed && answer[0] == 't';
    return failed;
}

int detached_server_drop_slots(const struct settings *settings, char *ret_left, size_t size, struct err *err)
{
    AUTO_CONNECTION connection = detached_server_connect(settings, err);
    char nothing[NAME_SIZE];
    char sql[OWN_SLOTS_SQL_SIZE];

    if (!connection)
        return -ERR_DB_CONN;
    own_slots_drop_sql(settings->state_directory, sql);
    int failed = detached_server_ask(connection, sql, nothing, sizeof nothing, err);
    return failed ? failed : detached_server_ask(connection, LEFT_SQL, ret_left, size, err);
}
