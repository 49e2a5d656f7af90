/* clone_connection.c - see clone_connection.h. */
#include "pg/clone/clone_connection.h"

#include "base/text.h"
#include "pg/connections/login_trial.h"
#include "pg/connections/refusal.h"

PGconn *clone_connect(const struct clone_options *options, enum clone_login login, struct err *err)
{
    const char *user = login == CLONE_LOGIN_REPLICATION ? options->replication_user
                       : login == CLONE_LOGIN_SUPERUSER ? options->superuser
                                                        : "";
    bool primary = login == CLONE_LOGIN_PRIMARY && options->primary_conninfo[0];
    /* A source that has been silent for 30 s is given up, as by the program that copies. */
    const char *keys[12] = { "dbname",          "fallback_application_name", "connect_timeout",
                             "keepalives_idle", "keepalives_interval",       "tcp_user_timeout" };
    const char *values[12] = {
        primary ? options->primary_conninfo : options->source_conninfo, "raftmgr", "10", "10", "5", "30000"
    };
    char session[CONNINFO_SIZE + 128];
    size_t used = 6;

    const struct login_trial trial = { values[0], options->passfile, options->replication_user };
    if (options->meets_servers && login_meet_server(&trial, err) < 0)
        return NULL;
    if (user[0]) {
        keys[used] = "user";
        values[used++] = user;
    }
    if (options->passfile[0]) {
        keys[used] = "passfile";
        values[used++] = options->passfile;
    }
    if (login == CLONE_LOGIN_REPLICATION) {
        keys[used] = "replication";
        values[used++] = "true";
        keys[used] = "dbname"; /* programs and WAL receivers look up this name in the password file */
        values[used++] = "replication";
    } else {
        conninfo_value(values[0], "options", session, CONNINFO_SIZE);
        text_add(session, sizeof session, " ", "-c search_path= " CONNINFO_READ_COMMITTED);
        keys[used] = "options";
        values[used++] = session;
    }
    struct err refusal = { 0 };
    PGconn *connection = (login == CLONE_LOGIN_SUPERUSER && user[0] ? client_connect_other_role : client_connect)(
        keys, values, primary ? "the primary" : "the source", &refusal);
    /* Clients may hold all ordinary connections. A walsender has a place of its own, and runs SQL too. */
    if (!connection && login != CLONE_LOGIN_REPLICATION && refusal_is_of_server(refusal.text)) {
        keys[used] = "replication";
        values[used] = "database";
        connection = client_connect(keys, values, "", NULL);
    }
    if (!connection)
        (void)err_set(err, refusal.code, "%s", refusal.text);
    return connection;
}

PGresult *clone_query(PGconn *connection, const char *sql, int count, const char *const *values, struct err *err)
{
    return client_query(connection, sql, count, values, "the source refused a query", err);
}
