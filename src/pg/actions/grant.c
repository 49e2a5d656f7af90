/* grant.c - see grant.h. */
#include "pg/actions/grant.h"

#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"

/* The owner of the database must not choose what a superuser's statements mean. No commit waits for a standby: these
 * rights may be what the standbys need. */
static const char session_options[] =
    "-c search_path= -c synchronous_commit=local -c default_transaction_read_only=off -c lock_timeout=10s "
    "-c client_min_messages=error " CONNINFO_READ_COMMITTED;

static int grant_run(PGconn *connection, const char *sql, struct err *err)
{
    AUTO_ROWS rows = PQexec(connection, sql);

    if (PQresultStatus(rows) == PGRES_COMMAND_OK)
        return 0;
    const char *text = PQresultErrorField(rows, PG_DIAG_MESSAGE_PRIMARY);
    return client_set_error(err, ERR_DB_QUERY, "PostgreSQL refused a command",
                            text ? text : PQerrorMessage(connection));
}

static int grant_read(PGconn *connection, const char *role, struct rights *ret, struct err *err)
{
    AUTO(buf) sql = { .max = RIGHTS_SQL_MAX };

    rights_query("$1", &sql);
    AUTO_ROWS rows = client_query(connection, (const char *)sql.bytes, 1, &role, "PostgreSQL refused a query", err);
    if (!rows)
        return -ERR_DB_QUERY;
    return rights_read(rows, ret) ? 0 : err_set(err, ERR_DB_QUERY, "PostgreSQL has no role \"%s\"", role);
}

int grant_in_session(PGconn *connection, const char *role, const char *first, struct rights *ret_given, struct err *err)
{
    if (!rights_is_superuser(connection))
        return err_set(err, ERR_REFUSED, "role \"%s\" is not a superuser", PQuser(connection));
    int failed = grant_run(connection, "BEGIN", err);
    if (!failed && first)
        failed = grant_run(connection, first, err);
    if (!failed)
        failed = grant_read(connection, role, ret_given, err);
    for (enum right right = 0; right < RIGHT_COUNT && !failed; right++) {
        AUTO(buf) sql = { .max = RIGHTS_SQL_MAX };
        rights_statement(ret_given, right, &sql);
        failed = ret_given->lacks[right] ? grant_run(connection, (const char *)sql.bytes, err) : 0;
    }
    return failed ? failed : grant_run(connection, "COMMIT", err);
}

void grant_tell(const struct rights *rights, grant_told_fn *told)
{
    char text[TEXT_SIZE];

    for (enum right right = 0; right < RIGHT_COUNT; right++) {
        rights_summary(rights, right, text);
        if (rights->lacks[right])
            told(text);
    }
}

/* pairs: what differs from conninfo. */
static PGconn *grant_connect(const struct grant_server *server, const struct conninfo_pair *pairs, size_t count,
                             struct err *err)
{
    AUTO(buf) conninfo = { .max = (size_t)4 * CONNINFO_SIZE };

    if (conninfo_change(server->conninfo, pairs, count, &conninfo, err) < 0)
        return NULL;
    buf_put_u8(&conninfo, 0);
    const char *const keys[] = { "dbname", "passfile", "options", "connect_timeout", "target_session_attrs", NULL };
    const char *const values[] = { (const char *)conninfo.bytes, server->passfile, session_options, "5", "any", NULL };
    return (count > 0 ? client_connect_other_role : client_connect)(keys, values, "PostgreSQL", err);
}

static int grant_find_server(const struct grant_server *server, struct postmaster_file *ret, struct err *err)
{
    return postmaster_read(server->data_directory, ret) ? 0 : err_set(err, ERR_NOT_FOUND, "PostgreSQL does not run");
}

int grant_look(const struct grant_server *server, struct rights *ret, struct err *err)
{
    struct postmaster_file file;

    int failed = grant_find_server(server, &file, err);
    if (failed)
        return failed;
    AUTO_CONNECTION connection = grant_connect(server, NULL, 0, err);
    return connection ? grant_read(connection, PQuser(connection), ret, err) : -ERR_DB_CONN;
}

/* Debian's superuser has no password, and is let in through the socket. own: the role's session. */
static PGconn *grant_connect_superuser(const struct grant_server *server, const struct postmaster_file *file,
                                       const PGconn *own, const char *superuser, struct err *err)
{
    char port[16];
    const struct conninfo_pair pairs[] = { { "user", superuser },
                                           { "dbname", PQdb(own) },
                                           { "host", file->socket_directory },
                                           { "hostaddr", NULL },
                                           { "port", port } };

    (void)snprintf(port, sizeof port, "%u", (unsigned)file->port);
    PGconn *local = file->socket_directory[0] ? grant_connect(server, pairs, ARRAY_LEN(pairs), NULL) : NULL;
    return local ? local : grant_connect(server, pairs, 2, err);
}

int grant_as(const struct grant_server *server, const char *superuser, grant_told_fn *told, struct err *err)
{
    struct postmaster_file file;
    struct rights given = { 0 };

    int failed = grant_find_server(server, &file, err);
    if (failed)
        return failed;
    AUTO_CONNECTION own = grant_connect(server, NULL, 0, err);
    AUTO_CONNECTION connection = own ? grant_connect_superuser(server, &file, own, superuser, err) : NULL;
    if (!connection)
        return -ERR_DB_CONN;
    failed = grant_in_session(connection, PQuser(own), NULL, &given, err);
    if (!failed)
        grant_tell(&given, told);
    return failed;
}
