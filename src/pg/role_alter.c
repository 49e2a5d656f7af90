/* role_alter.c - see role_alter.h. */
#include "pg/role_alter.h"

#include <pwd.h>
#include <unistd.h>

#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/rights.h"

#define CONNECT_MS 4000
#define QUERY_MS 12000 /* longer than the session's lock_timeout */
#define SQL_SIZE 2048
#define QUIET_SQL CONN_QUIET_SQL "; SET log_min_error_statement = panic; SET pg_stat_statements.track_utility = off; "

static void role_alter_connect(struct role_alter *alter);

static void role_alter_finish(struct role_alter *alter, bool failed)
{
    role_alter_end(alter);
    alter->outcome.failed = failed;
    alter->outcome.running = false;
    alter->wake(alter->ctx);
}

/* The next way is tried. */
static void role_alter_fail(struct role_alter *alter)
{
    conn_drop(alter->conn);
    alter->conn = NULL;
    if (++alter->way < ALTER_WAYS) {
        role_alter_connect(alter);
        return;
    }
    if (alter->refusal[0])
        (void)text_print(alter->outcome.said, TEXT_SIZE, "PostgreSQL refuses it%s: %s",
                         alter->had_superuser ? "" : ", and no superuser can log in at its socket (--superuser)",
                         alter->refusal);
    else
        (void)text_print(alter->outcome.said, TEXT_SIZE,
                         "neither a superuser at its socket nor role \"%s\" can log in: specify one with --superuser, "
                         "or run this command on a node whose password file is right",
                         alter->order.user);
    role_alter_finish(alter, true);
}

static bool role_alter_is_refused(struct role_alter *alter, const struct conn_answer *answer)
{
    if (!answer->problem[0])
        return false;
    if (!alter->refusal[0])
        (void)text_print(alter->refusal, sizeof alter->refusal, "%s", answer->problem);
    role_alter_fail(alter);
    return true;
}

static void role_alter_done(void *ctx, const struct conn_answer *answer)
{
    if (!role_alter_is_refused(ctx, answer))
        role_alter_finish(ctx, false);
}

/* Appends the value in quotes. */
static void role_alter_put(const struct role_alter *alter, char *sql, const char *value, bool identifier)
{
    PGconn *connection = conn_pq(alter->conn);
    char *quoted = (identifier ? PQescapeIdentifier : PQescapeLiteral)(connection, value, strlen(value));

    (void)text_append(sql, SQL_SIZE, quoted ? quoted : "?");
    PQfreemem(quoted);
}

static void role_alter_send(struct role_alter *alter, const char *valid_until)
{
    const struct role_order *order = &alter->order;
    char *verifier = PQencryptPasswordConn(conn_pq(alter->conn), order->password, order->user, "scram-sha-256");
    char sql[SQL_SIZE] = "BEGIN; ALTER ROLE ";

    role_alter_put(alter, sql, order->user, true);
    (void)text_append(sql, sizeof sql, " PASSWORD ");
    if (verifier) /* else the statement has an error */
        role_alter_put(alter, sql, verifier, false);
    PQfreemem(verifier);
    if (valid_until[0]) {
        (void)text_append(sql, sizeof sql, " VALID UNTIL ");
        role_alter_put(alter, sql, valid_until, false);
    }
    (void)text_append(sql, sizeof sql, order->trial ? "; ROLLBACK" : "; COMMIT");
    conn_query(alter->conn, sql, QUERY_MS, role_alter_done, alter);
}

static void role_alter_have_end(void *ctx, const struct conn_answer *answer)
{
    struct role_alter *alter = ctx;
    const struct role_order *order = &alter->order;

    if (role_alter_is_refused(alter, answer))
        return;
    const char *end = order->valid_until[0] ? "" : PQgetvalue(answer->rows, 0, 0);
    bool removes = end[0] && rights_is_superuser(conn_pq(alter->conn));
    if (order->trial && PQgetvalue(answer->rows, 0, 1)[0] != 't') {
        (void)text_print(alter->outcome.said, TEXT_SIZE, "the time '%s' has passed", order->valid_until);
        role_alter_finish(alter, true);
        return;
    }
    if (removes)
        (void)text_print(
            alter->outcome.said, TEXT_SIZE,
            "the former password was valid until %s, and the new one does not expire: --valid-until sets one", end);
    else if (end[0])
        (void)text_print(alter->outcome.said, TEXT_SIZE,
                         "the new password ends at %s too, because no superuser can log in at the server's socket: "
                         "specify one with --superuser",
                         end);
    role_alter_send(alter, removes ? "infinity" : order->valid_until);
}

static void role_alter_opened(void *ctx, const struct conn_answer *answer)
{
    struct role_alter *alter = ctx;
    char sql[SQL_SIZE];

    if (answer->problem[0]) {
        role_alter_fail(alter);
        return;
    }
    (void)text_print(sql, sizeof sql,
                     "%sSELECT (SELECT nullif(rolvaliduntil, 'infinity') FROM pg_roles WHERE rolname = ",
                     rights_is_superuser(conn_pq(alter->conn)) ? QUIET_SQL : "");
    role_alter_put(alter, sql, alter->order.user, false);
    (void)text_append(sql, sizeof sql, "), now() < ");
    role_alter_put(alter, sql, alter->order.valid_until[0] ? alter->order.valid_until : "infinity", false);
    alter->had_superuser = alter->had_superuser || rights_is_superuser(conn_pq(alter->conn));
    alter->outcome.said[0] = '\0';
    conn_query(alter->conn, sql, QUERY_MS, role_alter_have_end, alter);
}

static void role_alter_connect(struct role_alter *alter)
{
    const struct passwd *self = getpwuid(geteuid());
    const char *superuser = alter->order.superuser[0] ? alter->order.superuser : self ? self->pw_name : "postgres";
    const char *users[ALTER_WAYS] = { superuser, alter->address.pool->passwords->users[PASSWORD_ROLE],
                                      alter->order.user };
    struct postmaster_file file = { 0 };
    struct conninfo_facts own = { 0 };
    AUTO(buf) conninfo = { .max = CONNINFO_SIZE };

    server_address_guess(&alter->address);
    struct conn_target target = alter->address.target;
    (void)conninfo_read(target.conninfo, &own, NULL);
    bool local = alter->way == ALTER_AS_SUPERUSER && postmaster_read(alter->address.data_directory, &file) &&
                 file.socket_directory[0];
    const struct conninfo_pair pairs[] = { { "user", users[alter->way] },
                                           { "dbname", own.dbname[0] ? own.dbname : users[ALTER_AS_RAFTMGR] },
                                           { "hostaddr", local ? NULL : own.hostaddr } };
    (void)conninfo_change(target.conninfo, pairs, ARRAY_LEN(pairs), &conninfo, NULL);
    (void)snprintf(target.conninfo, sizeof target.conninfo, "%.*s", (int)conninfo.length, (const char *)conninfo.bytes);
    if (local) {
        (void)text_copy(target.host, sizeof target.host, file.socket_directory);
        target.hostaddr[0] = '\0';
        target.unresolved = false;
    }
    alter->conn = conn_open(alter->address.pool, &target, CONNECT_MS, role_alter_opened, alter);
}

void role_alter_begin(struct role_alter *alter, const struct role_order *order)
{
    role_alter_end(alter);
    alter->order = *order;
    alter->outcome = (struct role_outcome){ .running = true };
    alter->way = ALTER_AS_SUPERUSER;
    alter->refusal[0] = '\0';
    alter->had_superuser = false;
    role_alter_connect(alter);
}

void role_alter_end(struct role_alter *alter)
{
    conn_drop(alter->conn);
    alter->conn = NULL;
    explicit_bzero(alter->order.password, sizeof alter->order.password);
}
