/* application.c - see application.h. */
#include "pg/connections/application.h"

#include <stdlib.h>

#include "base/rand.h"
#include "base/utf8.h"
#include "pg/connections/client.h"

#define UNDEFINED_TABLE "42P01"
#define CREATE_SQL "CREATE TABLE %s (id bigint NOT NULL)"
#define COMMIT_SQL                                                                                                     \
    "INSERT INTO %s VALUES (%" PRIu64 ") RETURNING host(inet_server_addr()) || ':' || inet_server_port()"              \
    ", to_char(pg_postmaster_start_time() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.MS\"+00\"')"                      \
    ", left(pg_walfile_name(pg_current_wal_lsn()), 8)"
/* The row 0 makes this a write, so that no proxy sends it to a standby, which may lag. */
#define LIST_SQL                                                                                                       \
    "SET LOCAL statement_timeout = 0; INSERT INTO %s VALUES (0); SELECT min(id), max(id) FROM"                         \
    " (SELECT id, id - dense_rank() OVER (ORDER BY id) AS run FROM %s WHERE id > 0) AS numbered GROUP BY run"

/* -- the connection string ---------------------------------------------------------------------------------------- */

static const char *options_find(const PQconninfoOption *options, const char *keyword)
{
    for (; options && options->keyword; options++)
        if (strcmp(options->keyword, keyword) == 0 && options->val)
            return options->val;
    return "";
}

/* With a wrong separator, or after an empty value as in "user= password=x", the password is a part of another option.
 */
static bool options_swallow_password(const PQconninfoOption *given)
{
    for (const PQconninfoOption *option = given; option->keyword; option++)
        if (option->val && !option->dispchar[0] && strcasestr(option->val, "password="))
            return true;
    return strstr(options_find(given, "dbname"), "://") != NULL;
}

/* Whether a URI has "@" in its path. The "/" before it is then probably a part of the password. */
static bool uri_splits_password(const char *conninfo)
{
    const char *scheme_end = conninfo + strcspn(conninfo, ":=");

    if (strncmp(scheme_end, "://", 3) != 0)
        return false;
    const char *path = scheme_end + 3 + strcspn(scheme_end + 3, "/?");
    return path[strcspn(path, "@?")] == '@';
}

/* A password with "@" or "/" that is not encoded in a URI becomes a part of the host or the port, which errors quote.
 */
static bool options_are_plausible(const PQconninfoOption *given)
{
    const char *port = options_find(given, "port");

    for (const char *at = options_find(given, "host"), *first = at; (at = strchr(at, '@')); at++)
        if (at != first && at[-1] != ',' && first[0] != '/')
            return false;
    return strspn(port, "0123456789, ") == strlen(port);
}

static void options_take(const PQconninfoOption *options, struct application_options *ret)
{
    const char *wanted = options_find(options, "target_session_attrs");

    ret->has_connect_timeout = strtol(options_find(options, "connect_timeout"), NULL, 10) > 0;
    ret->has_user_timeout = strtol(options_find(options, "tcp_user_timeout"), NULL, 10) > 0;
    ret->has_keepalives = strtol(options_find(options, "keepalives_idle"), NULL, 10) > 0 &&
                          strcmp(options_find(options, "keepalives"), "0") != 0;
    ret->may_reach_standby =
        (strchr(options_find(options, "host"), ',') || strchr(options_find(options, "hostaddr"), ',')) &&
        strcmp(wanted, "read-write") != 0 && strcmp(wanted, "primary") != 0;
}

/* libpq merges the string with its variables and the service file before it finds the wrong mode, and connects nowhere.
 */
static PQconninfoOption *options_with_defaults(const char *conninfo)
{
    const char *const keys[] = { "dbname", "sslmode", NULL };
    const char *const values[] = { conninfo, "none of the modes", NULL };
    AUTO_CONNECTION unused = PQconnectStartParams(keys, values, 1);

    return unused ? PQconninfo(unused) : NULL;
}

int application_read_options(const char *conninfo, struct application_options *ret, struct err *err)
{
    PQconninfoOption *given = conninfo[0] ? PQconninfoParse(conninfo, NULL) : NULL;
    bool valid =
        given && options_are_plausible(given) && !options_swallow_password(given) && !uri_splits_password(conninfo);

    *ret = (struct application_options){ 0 };
    for (const PQconninfoOption *option = given; valid && option->keyword; option++)
        if (option->val && !option->dispchar[0])
            text_add(ret->shown.text, sizeof ret->shown.text, " ", "%s=%s", option->keyword, option->val);
    PQconninfoFree(given);
    if (!valid)
        return err_set(
            err, ERR_USAGE,
            "libpq cannot use this connection string. Give keywords with values, separated by spaces, such as "
            "\"host=db1,db2 dbname=test\", or a postgresql:// URI in which special characters are percent-encoded");
    PQconninfoOption *merged = options_with_defaults(conninfo);
    options_take(merged, ret);
    PQconninfoFree(merged);
    return 0;
}

/* -- the connection ----------------------------------------------------------------------------------------------- */

void application_disconnect(struct application *application)
{
    PQfinish(application->connection);
    application->connection = NULL;
}

/* libpq has a paragraph for each host. The text keeps them all, on one line, without the indented hints. */
static int application_fail(struct application *application, enum err_code code, const PGresult *result,
                            struct err *err)
{
    const char *primary = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *line = primary ? primary : PQerrorMessage(application->connection);
    char text[ERR_TEXT_MAX] = "";

    for (; *line; line += strcspn(line, "\n"), line += *line == '\n')
        if (*line != '\t')
            text_add(text, sizeof text, "; ", "%.*s", (int)strcspn(line, "\n"), line);
    utf8_make_printable(text, "");
    application_disconnect(application);
    return err_set(err, code, "%s", text);
}

static void application_drop_notice(void *ctx, const char *message)
{
    (void)ctx;
    (void)message;
}

/* A keyword before "dbname" is only a default, which the string overrides. */
int application_connect(struct application *application, struct err *err)
{
    const char *const keys[] = { "connect_timeout",
                                 "tcp_user_timeout",
                                 "keepalives_idle",
                                 "keepalives_interval",
                                 "fallback_application_name",
                                 "dbname",
                                 NULL };
    const char *const values[] = { "3", "5000", "1", "1", "rmctl rehearse", application->conninfo, NULL };
    const size_t first = application->gives_up ? 0 : 4;

    if (application->connection)
        return 0;
    application->connection = PQconnectdbParams(keys + first, values + first, 1);
    if (PQstatus(application->connection) != CONNECTION_OK)
        return application_fail(application, ERR_DB_CONN, NULL, err);
    (void)PQsetNoticeProcessor(application->connection, application_drop_notice, NULL);
    return 0;
}

int application_socket(const struct application *application)
{
    return PQsocket(application->connection);
}

/* -- statements --------------------------------------------------------------------------------------------------- */

static bool result_is_good(const PGresult *result)
{
    return PQresultStatus(result) == PGRES_TUPLES_OK || PQresultStatus(result) == PGRES_COMMAND_OK;
}

static const char *result_field(const PGresult *result, int field)
{
    const char *text = PQresultErrorField(result, field);

    return text ? text : "";
}

/* Only an ERROR of the server proves a rollback. Class 08 is also what a pooler reports when it has lost the server. */
static bool result_is_refusal(const PGresult *result)
{
    return strcmp(result_field(result, PG_DIAG_SEVERITY_NONLOCALIZED), "ERROR") == 0 &&
           strncmp(result_field(result, PG_DIAG_SQLSTATE), "08", 2) != 0;
}

/* An asynchronous failover can lose the creation of the table too. Its rows then count as lost, and it is made again.
 */
static PGresult *application_use_table(struct application *application, const char *sql)
{
    PGresult *result = PQexec(application->connection, sql);

    if (strcmp(result_field(result, PG_DIAG_SQLSTATE), UNDEFINED_TABLE) != 0)
        return result;
    PQclear(result);
    result = PQexec(application->connection, text_of(CREATE_SQL, application->table.text).text);
    if (!result_is_good(result))
        return result;
    PQclear(result);
    return PQexec(application->connection, sql);
}

/* A subscriber stops at a row of a table that it lacks, so a table that would be published is not created. */
int application_create_table(struct application *application, struct label *ret_synchronous_commit, struct err *err)
{
    const struct label name = label_of("rmctl_rehearsal_%016" PRIx64, rand_identity());
    const struct path sql =
        text_of("BEGIN; " CREATE_SQL "; SELECT quote_ident(current_schema()), current_setting('synchronous_commit')"
                ", (SELECT min(pubname::text) FROM pg_publication_tables WHERE tablename = '%s')",
                name.text, name.text);
    AUTO_ROWS made = PQexec(application->connection, sql.text);

    if (!result_is_good(made) || PQntuples(made) != 1)
        return application_fail(application, ERR_DB_QUERY, made, err);
    if (!PQgetisnull(made, 0, 2)) {
        application_disconnect(application);
        return err_set(
            err, ERR_REFUSED,
            "publication \"%s\" would include the table, and its subscribers would stop at the first row. Use "
            "a database without such a publication",
            PQgetvalue(made, 0, 2));
    }
    *ret_synchronous_commit = label_of("%s", PQgetvalue(made, 0, 1));
    AUTO_ROWS committed = PQexec(application->connection, "COMMIT");
    if (!result_is_refusal(committed))
        application->table = text_of("%s.%s", PQgetvalue(made, 0, 0), name.text);
    return result_is_good(committed) ? 0 : application_fail(application, ERR_DB_QUERY, committed, err);
}

enum commit_outcome application_commit(struct application *application, uint64_t id,
                                       struct answering_server *ret_server, struct err *err)
{
    AUTO_ROWS row = application_use_table(application, text_of(COMMIT_SQL, application->table.text, id).text);

    if (!result_is_good(row) || PQntuples(row) != 1) {
        (void)application_fail(application, ERR_DB_QUERY, row, err);
        return result_is_refusal(row) ? COMMIT_REFUSED : COMMIT_UNANSWERED;
    }
    *ret_server = (struct answering_server){ .timeline = (uint32_t)strtoul(PQgetvalue(row, 0, 2), NULL, 16) };
    (void)text_print(ret_server->host, sizeof ret_server->host, "%s:%s", PQhost(application->connection),
                     PQport(application->connection));
    (void)text_copy(ret_server->address, sizeof ret_server->address, PQgetvalue(row, 0, 0));
    (void)text_copy(ret_server->started, sizeof ret_server->started, PQgetvalue(row, 0, 1));
    return COMMIT_ACKNOWLEDGED;
}

int application_list_rows(struct application *application, void (*found)(void *ctx, uint64_t first, uint64_t last),
                          void *ctx, struct err *err)
{
    const char *table = application->table.text;
    AUTO_ROWS runs = application_use_table(application, text_of(LIST_SQL, table, table).text);

    if (!result_is_good(runs))
        return application_fail(application, ERR_DB_QUERY, runs, err);
    for (int i = 0; i < PQntuples(runs); i++)
        found(ctx, strtoull(PQgetvalue(runs, i, 0), NULL, 10), strtoull(PQgetvalue(runs, i, 1), NULL, 10));
    return 0;
}

int application_drop_table(struct application *application, struct err *err)
{
    AUTO_ROWS done =
        PQexec(application->connection,
               text_of("SET LOCAL lock_timeout = '5s'; DROP TABLE IF EXISTS %s", application->table.text).text);

    return result_is_good(done) ? 0 : application_fail(application, ERR_DB_QUERY, done, err);
}
