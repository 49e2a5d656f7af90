/*
 * chores.c - WORK_CHORES and WORK_SETTLE of a restore.
 *
 * Roles, passwords and rights have gone back with the data, or are those of another cluster. The nodes have today's
 * passwords, so the new primary gets these. What works is left as it is.
 */

#include "pg/actions/grant.h"
#include "pg/connections/known_servers.h"
#include "pg/connections/passfile.h"
#include "pg/connections/passwords.h"
#include "worker/restore/parts.h"

#define ARCHIVER_US (10 * SECOND_US)
#define QUIET_SQL "SET log_statement = none; SET log_min_error_statement = panic; SET log_min_duration_statement = -1"

struct account {
    char user[NAME_SIZE];
    char database[NAME_SIZE];
    char password[PASSFILE_SIZE]; /* "": there is none, or it does not fit */
    bool works;
    bool unproved;
};

/* libpq finds the password as it does for raftmgrd, also if the login fails. One that was not asked for proves nothing.
 */
static struct account chores_try(const struct work *work, const char *replication_user)
{
    const char *const keys[] = { "dbname", "passfile", "connect_timeout", "user", "replication", "dbname", NULL };
    const char *const values[] = { work->config.conninfo,
                                   work->config.passfile,
                                   "10",
                                   replication_user,
                                   replication_user ? "true" : NULL,
                                   replication_user ? PASSFILE_REPLICATION_DATABASE : NULL,
                                   NULL };
    AUTO_CONNECTION session = known_server_open(PQconnectdbParams, keys, values);
    struct account login = { 0 };

    (void)text_copy(login.user, sizeof login.user, PQuser(session) ? PQuser(session) : "");
    (void)text_copy(login.database, sizeof login.database, PQdb(session) ? PQdb(session) : "");
    if (!text_copy(login.password, sizeof login.password, PQpass(session) ? PQpass(session) : ""))
        login.password[0] = '\0';
    login.works = PQstatus(session) == CONNECTION_OK;
    if (login.works && login.password[0] && !PQconnectionUsedPassword(session))
        login.unproved = true;
    return login;
}

/* Runs the statement that this query makes, if it gives a row. */
static int chores_run(PGconn *session, const char *query, const char *first, const char *second, struct err *err)
{
    const char *const values[] = { first, second };
    AUTO_ROWS statement = client_query(session, query, 2, values, "the new primary refused a query", err);

    if (!statement || PQntuples(statement) == 0)
        return statement ? 0 : -ERR_DB_QUERY;
    AUTO_ROWS done =
        client_query(session, PQgetvalue(statement, 0, 0), 0, NULL, "the new primary refused a command", err);
    return done ? 0 : -ERR_DB_QUERY;
}

/* The server gets only a verifier. */
static int chores_mend_role(PGconn *session, const struct account *login, struct err *err)
{
    static const char query[] =
        "SELECT format('%s ROLE %I LOGIN REPLICATION %s %s', CASE WHEN oid IS NULL THEN 'CREATE' ELSE 'ALTER' END, name"
        ", 'PASSWORD ' || quote_literal($2::text), CASE WHEN rolvaliduntil < now() THEN 'VALID UNTIL ''infinity''' END)"
        " FROM (SELECT $1::text AS name) AS wanted LEFT JOIN pg_roles ON rolname = name";

    if (login->works && !login->unproved)
        return 0;
    char *verifier =
        login->password[0] ? PQencryptPasswordConn(session, login->password, login->user, "scram-sha-256") : NULL;
    int failed = chores_run(session, query, login->user, verifier, err);
    PQfreemem(verifier);
    return failed;
}

static int chores_mend_logins(struct work *work, struct err *err)
{
    static const char make_database[] = "SELECT format('CREATE DATABASE %I OWNER %I', $1::text, $2::text)"
                                        " WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = $1::text)";
    const struct account role = chores_try(work, NULL);
    const struct account replication =
        chores_try(work, work->config.replication_user[0] ? work->config.replication_user : role.user);
    struct rights given;
    char answer[TEXT_SIZE];

    AUTO_CONNECTION session = session_of_superuser(work, NULL, err);
    if (!session)
        return role.works && replication.works ? 0
                                               : err_wrap(err, "role \"%s\" cannot log in to the restored data",
                                                          role.works ? replication.user : role.user);
    (void)session_ask(session, QUIET_SQL, answer);
    int failed = chores_mend_role(session, &role, err);
    if (!failed)
        failed = chores_mend_role(session, &replication, err);
    if (!failed)
        failed = chores_run(session, make_database, role.database, role.user, err);
    AUTO_CONNECTION in_database = failed ? NULL : session_of_superuser(work, role.database, err);
    return in_database ? grant_in_session(in_database, role.user, NULL, &given, err) : -(int)err->code;
}

/*
 * A restore looks for newer timelines number by number. The archive has those of the earlier generation, unless their
 * promotion has failed, or their primary was lost too soon. Then it gets the placeholder. That it lacks a file counts
 * only when it has shown another one.
 */
static void chores_fill_timelines(struct work *work)
{
    static struct restore restore;
    const char *data = work->config.data_directory;
    struct timeline at = work->order.made.base.timeline;
    struct timeline own = history_promoted(data, at);

    restore = (struct restore){ .work = work, .places.data = path_of("%s", data), .copy.stage = COPY_CUT };
    supply_learn(&restore, &work->config);
    if (work->config.clone.barman_host[0])
        source_barman.name_archive(&restore);
    for (at.no++; at.no < own.no; at.no++) {
        const struct wal_name name = wal_file_name_history(at);
        if (supply_is_archived(&restore, name.text, 0))
            continue;
        if (!supply_is_archived(&restore, wal_file_name_history(own).text, ARCHIVER_US))
            return;
        if (!supply_is_archived(&restore, name.text, 0))
            (void)data_directory_write(data, path_of("%s/pg_wal/archive_status/%s.ready", data, name.text).text, "", 0,
                                       NULL);
    }
}

int restore_chores(struct work *work, struct err *err)
{
    int failed = chores_mend_logins(work, err);

    if (!failed)
        chores_fill_timelines(work);
    return failed ? failed : events_bring_back(work, err);
}

/* A delayed standby that was copied has been stopped since, and its successor is not paused. */
int restore_settle(struct work *work, struct err *err)
{
    int failed = restore_undo(work, err);

    return failed ? failed : events_forget(work, err);
}
