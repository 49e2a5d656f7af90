/*
 * try_upstream.c - tries a replication connection to another node's server.
 *
 * libpq would look a host name up while the loop waits. So psql makes the connection, which comes with pg_basebackup.
 */
#include "base/text.h"
#include "core/password.h"
#include "pg/adapter.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/settings_text.h"
#include "pg/status/login.h"

#define TRY_MS 10000
#define PSQL_NO_CONNECTION 2 /* exit status */

void try_upstream_reason(const char *errors, char *ret, size_t size)
{
    static const char failed[] = "failed: ";
    const char *at = strstr(errors, failed);

    at = at ? at + strlen(failed) : errors;
    (void)text_print(ret, size, "%.*s", (int)strcspn(at, "\n"), at);
}

/* A trial that took too long says nothing: a lock may hold up every login for a while. */
static void try_upstream_ended(void *ctx, const struct child_end *end)
{
    struct pg *pg = ctx;
    char reason[TEXT_SIZE] = "";
    char role[NAME_SIZE];

    pg->upstream_trial = NULL;
    if (end->status == PSQL_NO_CONNECTION)
        try_upstream_reason(end->errors, reason, sizeof reason);
    /* The second text is libpq's, for a server that speaks another language. */
    if (reason[0] && (strstr(reason, PASSWORD_FAILED) || strstr(end->errors, "password retrieved from file"))) {
        conninfo_value(pg->config.conninfo, "user", role, sizeof role);
        login_explain_password(role, strcmp(role, pg->config.replication_user) != 0 ? pg->config.replication_user : "",
                               pg->config.passfile, reason, sizeof reason);
    }
    pg->callbacks.tried_upstream(pg->callbacks.ctx, reason);
}

/* A connection string that libpq does not understand is not tried, and psql only tells its version. */
void pg_try_upstream(struct pg *pg, const char *conninfo)
{
    const struct conninfo_pair pairs[] = {
        { "replication", "true" }, { "dbname", "replication" },      { "application_name", "raftmgr" },
        { "options", NULL },       { "target_session_attrs", NULL },
    };
    char program[PROGRAM_PATH_SIZE];
    char password[CONNINFO_ENV_SIZE] = "";
    char other[CONNINFO_SIZE];
    AUTO(buf) upstream;
    AUTO(buf) target;

    assert(!pg->upstream_trial);
    buf_init(&upstream, SETTINGS_CONNINFO_MAX);
    buf_init(&target, SETTINGS_CONNINFO_MAX);
    (void)text_copy(other, sizeof other, conninfo);
    conninfo_take_own_files(other, pg->config.conninfo);
    int failed = conninfo_change(other, pairs, ARRAY_LEN(pairs), &upstream, NULL);
    buf_put_u8(&upstream, 0);
    if (!failed)
        failed = conninfo_for_program((const char *)upstream.bytes, pg->config.replication_user, pg->config.passfile,
                                      &target, password, NULL);
    const char *last = failed ? "--version" : (const char *)target.bytes;
    const char *argv[] = {
        programs_path(pg->bindir, "psql", program),
        "--no-psqlrc",
        "--no-password",
        "--command=IDENTIFY_SYSTEM",
        last,
        NULL,
    };
    struct child_spec spec = { .argv = argv,
                               .env = { "LC_ALL=C", password[0] ? password : NULL },
                               .timeout_ms = TRY_MS };
    pg->upstream_trial = child_run(&pg->pool, &spec, try_upstream_ended, pg);
}

void try_upstream_end(struct pg *pg)
{
    child_kill(pg->upstream_trial);
    pg->upstream_trial = NULL;
}
