/* other_server.c - see other_server.h. */
#include "pg/other_server.h"

#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"

/* NULL: there is no session. *ret_answers: but the server has answered. */
static PGconn *other_server_connect(const struct settings *settings, const char *conninfo, bool *ret_answers)
{
    char target[CONNINFO_SIZE];
    const char *keys[] = {
        "dbname", "application_name", "connect_timeout", "target_session_attrs", "options", "passfile", NULL,
    };
    const char *values[] = {
        target, "rmctl", "2", "any", "-c statement_timeout=2s", settings->passfile[0] ? settings->passfile : NULL, NULL,
    };

    (void)text_copy(target, sizeof target, conninfo);
    conninfo_take_own_files(target, settings->conninfo);
    PGPing ping = conninfo[0] ? PQpingParams(keys, values, 1) : PQPING_NO_ATTEMPT;
    *ret_answers = ping == PQPING_OK || ping == PQPING_REJECT;
    return *ret_answers ? client_connect(keys, values, "the server", NULL) : NULL;
}

static bool other_server_has_row(PGconn *connection, const char *sql)
{
    AUTO_ROWS rows = connection ? client_query(connection, sql, 0, NULL, "", NULL) : NULL;

    return rows && PQntuples(rows) > 0;
}

enum other_server other_server_ask(const struct settings *settings, const char *conninfo)
{
    bool answers;
    AUTO_CONNECTION connection = other_server_connect(settings, conninfo, &answers);

    if (other_server_has_row(connection, "SELECT WHERE NOT pg_catalog.pg_is_in_recovery()"))
        return OTHER_SERVER_WRITES;
    return answers ? OTHER_SERVER_ANSWERS : OTHER_SERVER_SILENT;
}

/* Background workers may have a user too. A role without pg_monitor sees no kind, and takes each user for a client. */
bool other_server_is_unused(const struct settings *settings, const char *conninfo)
{
    bool answers;
    AUTO_CONNECTION connection = other_server_connect(settings, conninfo, &answers);

    return other_server_has_row(
        connection, "SELECT WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE usesysid IS NOT NULL"
                    " AND coalesce(backend_type IN ('client backend', 'walsender'), true)"
                    " AND application_name !~ '^(rmctl|raftmgr|raftmgrd .*)$')");
}
