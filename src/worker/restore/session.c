/* session.c - connections to the candidate, and to the servers of the cluster. See parts.h. */
#include <pwd.h>
#include <unistd.h>

#include "base/text.h"
#include "base/text_list.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"
#include "worker/restore/parts.h"

/* No commit waits for a standby: that may need what is committed here. */
static const char options[] =
    "-c search_path= -c synchronous_commit=local -c default_transaction_read_only=off -c lock_timeout=10s "
    "-c statement_timeout=60s -c client_min_messages=error -c exit_on_error=off " CONNINFO_READ_COMMITTED;

/* Empty values leave those of `conninfo` in force. */
static PGconn *session_open(const struct work *work, const char *conninfo, const char *database, const char *server,
                            struct err *err)
{
    const char *const keys[] = { "dbname",   "dbname", "options", "connect_timeout", "fallback_application_name",
                                 "passfile", NULL };
    const char *const values[] = { conninfo, database, options, "10", "raftmgr-worker", work->config.passfile, NULL };

    return client_connect(keys, values, server, err);
}

PGconn *session_of_copy(const struct work *work, const char *conninfo, const char *database, struct err *err)
{
    return session_open(work, conninfo, database, "the restored copy", err);
}

PGconn *session_of_candidate(const struct restore *restore, const char *database, struct err *err)
{
    char conninfo[CONNINFO_SIZE];

    if (candidate_conninfo(restore->work, &restore->places, conninfo, err) < 0)
        return NULL;
    return session_of_copy(restore->work, conninfo, database, err);
}

PGconn *session_of_role(const struct work *work, const char *conninfo, struct err *err)
{
    char text[CONNINFO_SIZE];

    if (conninfo_to_server(work->config.conninfo, conninfo, text, err) < 0)
        return NULL;
    return session_open(work, text, NULL, "PostgreSQL", err);
}

PGconn *session_of_superuser(const struct work *work, const char *database, struct err *err)
{
    const struct passwd *self = getpwuid(geteuid());
    struct conninfo_facts own = { 0 };
    struct postmaster_file server = { 0 };

    if (!postmaster_read(work->config.data_directory, &server)) {
        (void)err_set(err, ERR_DB_CONN, "the server of this node does not run");
        return NULL;
    }
    (void)conninfo_read(work->config.conninfo, &own, NULL);
    const struct label port = label_of("%u", server.port);
    const char *const users[] = { self ? self->pw_name : "postgres", "postgres", own.user };
    const char *const databases[] = { database ? database : "postgres", database ? database : "template1" };
    for (size_t i = 0; i < ARRAY_LEN(users) * ARRAY_LEN(databases); i++) {
        const struct conninfo_pair pairs[] = { { "host",
                                                 server.socket_directory[0] ? server.socket_directory : own.host },
                                               { "port", port.text },
                                               { "user", users[i / ARRAY_LEN(databases)] } };
        AUTO(buf) conninfo = { .max = (size_t)2 * CONNINFO_SIZE };
        if (conninfo_change("", pairs, ARRAY_LEN(pairs), &conninfo, err) < 0)
            return NULL;
        buf_put_u8(&conninfo, 0);
        PGconn *session =
            session_open(work, (const char *)conninfo.bytes, databases[i % ARRAY_LEN(databases)], "PostgreSQL", NULL);
        const char *is_superuser = session ? PQparameterStatus(session, "is_superuser") : NULL;
        if (is_superuser && strcmp(is_superuser, "on") == 0)
            return session;
        PQfinish(session);
    }
    (void)err_set(err, ERR_DB_CONN,
                  "no superuser can log in at the server's socket: let pg_hba.conf admit \"%s\" by peer", users[0]);
    return NULL;
}

const char *session_ask(PGconn *session, const char *sql, char *ret)
{
    AUTO_ROWS rows = session ? PQexec(session, sql) : NULL;

    (void)text_copy(ret, TEXT_SIZE, PQntuples(rows) > 0 ? PQgetvalue(rows, 0, 0) : "");
    return ret;
}

const char *session_list(PGconn *session, const char *sql, char *ret)
{
    AUTO_ROWS rows = session ? PQexec(session, sql) : NULL;

    ret[0] = '\0';
    for (int i = 0; i < PQntuples(rows); i++)
        text_list_add(ret, TEXT_SIZE, "%s", PQgetvalue(rows, i, 0));
    return ret;
}
