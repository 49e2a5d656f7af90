/* event_table.c - see event_table.h. */
#include "pg/repmgr/event_table.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>

#include "base/clock.h"
#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"

#define CONNECT_WAIT_S "2"
#define QUERY_WAIT_S 3
#define QUERY_FAILED "could not read the table repmgr.events"

/* statement_timeout (QUERY_WAIT_S) ends a query on the server after rmctl has stopped waiting for it. */
#define SESSION_OPTIONS ("-c search_path= -c statement_timeout=3s -c jit=off " CONNINFO_READ_COMMITTED)

/* A time such as 'infinity' cannot be printed. The limit comes first, so that no other row is joined or formatted. */
#define EVENTS_SQL                                                                                                     \
    "SELECT e.node_id, e.successful, (extract(epoch FROM e.event_timestamp) * 1000000)::bigint,"                       \
    " left(n.node_name, $5), left(e.event, $5), left(e.details, $5)"                                                   \
    " FROM (SELECT * FROM repmgr.events WHERE ($2::int = 0 OR node_id = $2) AND ($4::text = '' OR event = $4)"         \
    "  AND ($3::text = '' OR node_id = ANY (ARRAY(SELECT node_id FROM repmgr.nodes WHERE node_name = $3)))"            \
    "  AND event_timestamp BETWEEN 'epoch' AND '9999-01-01' ORDER BY event_timestamp DESC LIMIT $1) AS e"              \
    " LEFT JOIN repmgr.nodes AS n USING (node_id) ORDER BY e.event_timestamp DESC"

static PGconn *event_table_connect(const char *conninfo, const char *passfile, struct err *err)
{
    const char *keys[] = { "dbname", "fallback_application_name", "connect_timeout", "options", "passfile", NULL };
    const char *values[] = { conninfo, "rmctl", CONNECT_WAIT_S, SESSION_OPTIONS, passfile[0] ? passfile : NULL, NULL };

    return client_connect(keys, values, "PostgreSQL", err);
}

/* Waits for the rows. statement_timeout does not help if the server hangs or the network is cut. NULL: it failed. */
static PGresult *event_table_wait(PGconn *connection, struct err *err)
{
    int64_t deadline_ms = clock_boot_us() / 1000 + QUERY_WAIT_S * 1000;

    while (PQconsumeInput(connection) && PQisBusy(connection)) {
        struct pollfd ready = { .fd = PQsocket(connection), .events = POLLIN };
        int64_t left_ms = deadline_ms - clock_boot_us() / 1000;
        if (left_ms <= 0 || (poll(&ready, 1, (int)left_ms) < 0 && errno != EINTR)) {
            (void)err_set(err, ERR_DB_QUERY, QUERY_FAILED ": no answer within %d s", QUERY_WAIT_S);
            return NULL;
        }
    }
    PGresult *rows = PQisBusy(connection) ? NULL : PQgetResult(connection);
    if (PQresultStatus(rows) == PGRES_TUPLES_OK)
        return rows;
    (void)client_set_error(err, ERR_DB_QUERY, QUERY_FAILED, PQerrorMessage(connection));
    PQclear(rows);
    return NULL;
}

static PGresult *event_table_query(PGconn *connection, const struct event_table_filter *filter, struct err *err)
{
    char limit[16];
    char node[16];
    char length[16];
    const char *values[] = { limit, node, filter->node_name, filter->event, length };
    bool limited = filter->limit > 0 && filter->limit < EVENT_TABLE_ROWS_MAX;

    (void)snprintf(limit, sizeof limit, "%" PRId32, limited ? filter->limit : EVENT_TABLE_ROWS_MAX);
    (void)snprintf(node, sizeof node, "%" PRId32, filter->node_id);
    (void)snprintf(length, sizeof length, "%d", EVENT_TABLE_DETAILS_SIZE);
    if (PQsendQueryParams(connection, EVENTS_SQL, ARRAY_LEN(values), NULL, values, NULL, NULL, 0))
        return event_table_wait(connection, err);
    (void)client_set_error(err, ERR_DB_QUERY, QUERY_FAILED, PQerrorMessage(connection));
    return NULL;
}

/* Line breaks and tabs become blanks. Other bytes that are not printable ASCII, or are forbidden, become '?'. */
static void event_table_copy_text(char *to, size_t size, const char *text, const char *forbidden)
{
    size_t used = 0;

    for (; text[used] && used + 1 < size; used++) {
        unsigned char byte = (unsigned char)text[used];
        if (byte == '\n' || byte == '\t')
            to[used] = ' ';
        else if (byte < ' ' || byte > '~' || strchr(forbidden, byte))
            to[used] = '?';
        else
            to[used] = text[used];
    }
    to[used] = '\0';
    if (text[used])
        memcpy(to + size - sizeof "...", "...", sizeof "...");
}

int event_table_read(const char *conninfo, const char *passfile, const struct event_table_filter *filter,
                     event_table_row_fn take, void *ctx, struct err *err)
{
    AUTO_CONNECTION connection = event_table_connect(conninfo, passfile, err);

    if (!connection)
        return -ERR_DB_CONN;
    AUTO_ROWS rows = event_table_query(connection, filter, err);
    if (!rows)
        return -ERR_DB_QUERY;
    for (int i = 0; i < PQntuples(rows); i++) {
        struct event_table_row row = { .node_id = (int32_t)strtol(PQgetvalue(rows, i, 0), NULL, 10),
                                       .successful = PQgetvalue(rows, i, 1)[0] == 't',
                                       .at_us = strtoll(PQgetvalue(rows, i, 2), NULL, 10) };
        event_table_copy_text(row.node_name, sizeof row.node_name, PQgetvalue(rows, i, 3), ",\"");
        event_table_copy_text(row.event, sizeof row.event, PQgetvalue(rows, i, 4), ",\"");
        event_table_copy_text(row.details, sizeof row.details, PQgetvalue(rows, i, 5), "");
        take(ctx, &row);
    }
    return PQntuples(rows);
}
