/*
 * login.c - sessions of the superuser, over a socket of this host.
 *
 * raftmgr's own role need not be a superuser, and pg_upgrade accepts only the role that initdb has made.
 */
#include "worker/upgrade/parts.h"

#include <unistd.h>

#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"

/* Whatever the operator has set for the role or the database. */
static const char session_options[] =
    "-c search_path=pg_catalog -c statement_timeout=0 -c lock_timeout=20s -c lc_messages=C -c exit_on_error=off"
    " -c jit=off -c client_min_messages=error -c default_transaction_read_only=off " CONNINFO_READ_COMMITTED;

PGconn *login_connect(const struct local_login *login, const char *database, struct err *err)
{
    /* Only the first "dbname" is read as a conninfo, so the name of a database may look like one. */
    const char *const keys[] = { "dbname", "dbname", "host", "port", "user", "options", "application_name", NULL };
    const char *const values[] = { "connect_timeout=30", database,        login->sockets.text, login->port,
                                   login->user,          session_options, "raftmgr-worker",    NULL };

    return client_connect(keys, values, "PostgreSQL", err);
}

static bool login_ask_name(PGconn *connection, struct local_login *login)
{
    AUTO_ROWS rows =
        connection ? client_query(connection, "SELECT pg_catalog.pg_get_userbyid(10)", 0, NULL, "", NULL) : NULL;

    PQfinish(connection);
    return rows && text_copy(login->user, sizeof login->user, first_value(rows, 0));
}

int login_find(const struct work *work, struct local_login *ret, struct err *err)
{
    const char *const keys[] = { "passfile", "dbname", NULL };
    const char *const values[] = { work->config.passfile, work->config.conninfo, NULL };
    struct postmaster_file server;
    struct err reason = { 0 };

    if (!postmaster_read(work->config.data_directory, &server) || server.status != POSTMASTER_READY)
        return err_set(err, ERR_DB_CONN,
                       "PostgreSQL accepts no connections: wait for it, or leave this node out with --without");
    if (!server.socket_directory[0])
        return err_set(err, ERR_CONFIG, "pg_upgrade needs a Unix socket: set unix_socket_directories, and restart");
    *ret = (struct local_login){ .sockets = path_of("%s", server.socket_directory) };
    (void)text_print(ret->port, sizeof ret->port, "%u", server.port);
    if (!login_ask_name(client_connect(keys, values, "PostgreSQL", NULL), ret))
        (void)login_ask_name(login_connect(ret, "template1", NULL), ret); /* by the name of this process's user */

    AUTO_CONNECTION connection = login_connect(ret, "template1", &reason);
    if (connection)
        return 0;
    const char *cause = strstr(reason.text, "failed: ");
    return err_set(err, ERR_DB_CONN,
                   "the superuser %s has to log in over the socket without a prompt: permit it in pg_hba.conf "
                   "(\"local all %s peer\"), or use ~/.pgpass. %s",
                   ret->user, ret->user, cause ? cause + strlen("failed: ") : reason.text);
}

PGresult *login_list_databases(const struct local_login *login, struct err *err)
{
    AUTO_CONNECTION connection = login_connect(login, "template1", err);

    if (!connection)
        return NULL;
    return client_query(connection,
                        "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2"
                        " ORDER BY datname <> 'template1', datname",
                        0, NULL, "could not list the databases", err);
}

int login_jobs(const struct plan *plan)
{
    long cores = plan->one_job ? 1 : sysconf(_SC_NPROCESSORS_ONLN);

    return cores < 1 ? 1 : cores < UPGRADE_JOBS_MAX ? (int)cores : UPGRADE_JOBS_MAX;
}

static int login_send(const struct local_login *login, const char *name, const char *sql, PGconn **ret, struct err *err)
{
    *ret = login_connect(login, name, err);
    if (!*ret)
        return -ERR_DB_CONN;
    return !sql || PQsendQuery(*ret, sql)
               ? 0
               : client_set_error(err, ERR_DB_QUERY, "could not ask the old server", PQerrorMessage(*ret));
}

int login_ask_databases(const struct local_login *login, const char *sql, int jobs, login_visit_fn visit, void *ctx,
                        struct err *err)
{
    AUTO_ROWS names = login_list_databases(login, err);
    PGconn *sessions[UPGRADE_JOBS_MAX] = { NULL };
    int failed = names ? 0 : -ERR_DB_QUERY;

    assert(jobs >= 1 && jobs <= UPGRADE_JOBS_MAX);
    for (int i = 0, sent = 0; !failed && i < PQntuples(names); i++) {
        for (; !failed && sent < i + jobs && sent < PQntuples(names); sent++)
            failed = login_send(login, PQgetvalue(names, sent, 0), sql, &sessions[sent % jobs], err);
        AUTO_CONNECTION database = sessions[i % jobs];
        sessions[i % jobs] = NULL;
        failed = failed ? failed : visit(ctx, database, err);
    }
    for (int i = 0; i < jobs; i++)
        PQfinish(sessions[i]);
    return failed;
}

PGresult *login_take_rows(PGconn *database, const char *what, struct err *err)
{
    PGresult *rows;

    while (PQresultStatus(rows = PQgetResult(database)) == PGRES_COMMAND_OK)
        PQclear(rows);
    if (PQresultStatus(rows) == PGRES_TUPLES_OK)
        return rows;
    PQclear(rows);
    (void)client_set_error(err, ERR_DB_QUERY, what, PQerrorMessage(database));
    return NULL;
}

int login_visit_databases(const struct local_login *login, login_visit_fn visit, void *ctx, struct err *err)
{
    return login_ask_databases(login, NULL, 1, visit, ctx, err);
}

void login_fill_words(const struct local_login *login, struct login_words *ret)
{
    ret->texts[0] = text_of("--host=%s", login->sockets.text);
    ret->texts[1] = text_of("--port=%s", login->port);
    ret->texts[2] = text_of("--username=%s", login->user);
    ret->host = ret->texts[0].text;
    ret->port = ret->texts[1].text;
    ret->user = ret->texts[2].text;
}
