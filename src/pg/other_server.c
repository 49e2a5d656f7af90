/* other_server.c - see other_server.h. */
#include "pg/other_server.h"

#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"

enum other_server other_server_ask(const struct settings *settings, const char *conninfo)
{
    char target[CONNINFO_SIZE];
    const char *keys[] = {
        "dbname", "application_name", "connect_timeout", "target_session_attrs", "options", "passfile", NULL,
    };
    const char *values[] = {
        target, "rmctl", "2", "any", "-c statement_timeout=2s", settings->passfile[0] ? settings->passfile : NULL, NULL,
    };

    if (!conninfo[0])
        return OTHER_SERVER_SILENT;
    (void)text_copy(target, sizeof target, conninfo);
    conninfo_take_own_files(target, settings->conninfo);
    PGPing ping = PQpingParams(keys, values, 1);
    if (ping != PQPING_OK && ping != PQPING_REJECT)
        return OTHER_SERVER_SILENT;
    AUTO_CONNECTION connection = client_connect(keys, values, "the server", NULL);
    AUTO_ROWS rows =
        connection ? client_query(connection, "SELECT WHERE NOT pg_catalog.pg_is_in_recovery()", 0, NULL, "", NULL)
                   : NULL;
    return rows && PQntuples(rows) > 0 ? OTHER_SERVER_WRITES : OTHER_SERVER_ANSWERS;
}
