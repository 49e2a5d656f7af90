/* server_time.c - see server_time.h. */
#include "pg/connections/server_time.h"

#include <stdlib.h>

#include "pg/connections/client.h"

#define READ_SQL "SELECT (extract(epoch FROM $1::timestamptz) * 1000000)::int8"

struct server_time server_time_ask(const char *conninfo, const char *passfile, const char *text)
{
    const char *const keys[] = {
        "dbname", "fallback_application_name", "connect_timeout", "options", "passfile", NULL
    };
    const char *const values[] = { conninfo, "rmctl", "3", "-c search_path= -c statement_timeout=5s", passfile, NULL };
    AUTO_CONNECTION session = client_connect(keys, values, "PostgreSQL", NULL);
    const char *zone = session ? PQparameterStatus(session, "TimeZone") : NULL;
    AUTO_ROWS rows = zone ? client_query(session, READ_SQL, 1, &text, "", NULL) : NULL;
    struct server_time read = { .at_us = rows ? strtoll(PQgetvalue(rows, 0, 0), NULL, 10) : 0 };

    (void)text_copy(read.zone, sizeof read.zone, zone ? zone : "");
    return read;
}
