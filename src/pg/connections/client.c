/* client.c - see client.h. */
#include "pg/connections/client.h"

#include <poll.h>

#include "base/buf.h"
#include "base/clock.h"
#include "pg/connections/known_servers.h"

#define STATEMENT_BYTES_MAX 65536

void client_release_connection(PGconn **connection)
{
    PQfinish(*connection); /* accepts NULL */
}

void client_release_rows(PGresult **rows)
{
    PQclear(*rows);
}

int client_set_error(struct err *err, enum err_code code, const char *what, const char *message)
{
    char text[512];

    (void)text_copy(text, sizeof text, message);
    for (char *at = text; *at; at++) {
        if (*at == '\n' || *at == '\t')
            *at = ' ';
    }
    for (size_t length = strlen(text); length > 0 && text[length - 1] == ' '; length--)
        text[length - 1] = '\0';
    return err_set(err, code, "%s: %s", what, text);
}

PGconn *client_connect(const char *const *keys, const char *const *values, const char *server, struct err *err)
{
    char what[64];
    PGconn *connection = known_server_open(PQconnectdbParams, keys, values);

    if (PQstatus(connection) == CONNECTION_OK)
        return connection;
    (void)snprintf(what, sizeof what, "could not connect to %s", server);
    (void)client_set_error(err, ERR_DB_CONN, what, PQerrorMessage(connection));
    PQfinish(connection);
    return NULL;
}

PGconn *client_connect_other_role(const char *const *keys, const char *const *values, const char *server,
                                  struct err *err)
{
    PGconn *connection = client_connect(keys, values, server, err);

    if (!connection) {
        connection = known_server_open_without_password(keys, values);
        if (PQstatus(connection) == CONNECTION_OK)
            return connection;
        PQfinish(connection);
        return NULL;
    }
    return connection;
}

static bool client_is_walsender(PGconn *connection)
{
    PQconninfoOption *options = PQconninfo(connection);
    bool found = false;

    for (const PQconninfoOption *option = options; option && option->keyword; option++)
        found = found || (strcmp(option->keyword, "replication") == 0 && option->val && option->val[0]);
    PQconninfoFree(options);
    return found;
}

/* A walsender knows no parameters in the protocol, so they go to a prepared statement as literals. */
static PGresult *client_execute_as_text(PGconn *connection, const char *sql, int count, const char *const *values)
{
    AUTO(buf) text = { .max = STATEMENT_BYTES_MAX };

    buf_print(&text, "DEALLOCATE ALL; PREPARE raftmgr AS %s; EXECUTE raftmgr(", sql);
    for (int i = 0; i < count; i++) {
        char *literal = values[i] ? PQescapeLiteral(connection, values[i], strlen(values[i])) : NULL;
        if (values[i] && !literal)
            return NULL;
        buf_print(&text, "%s%s", literal ? literal : "NULL", i + 1 < count ? ", " : ")");
        PQfreemem(literal);
    }
    buf_put_u8(&text, 0);
    return text.failed ? NULL : PQexec(connection, (const char *)text.bytes);
}

PGresult *client_execute(PGconn *connection, const char *sql, int count, const char *const *values)
{
    if (!client_is_walsender(connection))
        return PQexecParams(connection, sql, count, NULL, values, NULL, NULL, 0);
    return count == 0 ? PQexec(connection, sql) : client_execute_as_text(connection, sql, count, values);
}

PGresult *client_query(PGconn *connection, const char *sql, int count, const char *const *values, const char *what,
                       struct err *err)
{
    PGresult *rows = client_execute(connection, sql, count, values);
    ExecStatusType status = PQresultStatus(rows);

    if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK)
        return rows;
    (void)client_set_error(err, ERR_DB_QUERY, what, PQerrorMessage(connection));
    PQclear(rows);
    return NULL;
}

PGresult *client_ask_within(PGconn *connection, const char *sql, int limit_ms, const char *what, struct err *err)
{
    int64_t end_us = clock_boot_us() + limit_ms * INT64_C(1000);
    struct pollfd watched = { .fd = PQsocket(connection), .events = POLLIN };
    PGresult *rows = NULL;
    bool more = PQsendQuery(connection, sql);

    for (int64_t left_us; more && (left_us = end_us - clock_boot_us()) > 0;) {
        PGresult *next = NULL;
        if (PQisBusy(connection))
            more = poll(&watched, 1, (int)(left_us / 1000) + 1) <= 0 || PQconsumeInput(connection);
        else
            more = (next = PQgetResult(connection)) != NULL;
        PQclear(next ? rows : NULL);
        rows = next ? next : rows;
    }
    if (!more && PQntuples(rows) > 0)
        return rows;
    PQclear(rows);
    (void)client_set_error(err, ERR_DB_QUERY, what, more ? "it did not end in time" : PQerrorMessage(connection));
    return NULL;
}
