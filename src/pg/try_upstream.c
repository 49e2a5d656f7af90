/*
 * try_upstream.c - tries a replication connection to another node's server.
 *
 * libpq would look a host name up while the loop waits. So psql makes the connection, which comes with pg_basebackup.
 */
#include "base/text.h"
#include "core/trust/password.h"
#include "pg/adapter.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/settings_text.h"
#include "pg/status/login.h"

#define TRY_US INT64_C(10000000)
#define PSQL_NO_CONNECTION 2 /* exit status */

void try_upstream_reason(const char *errors, char *ret, size_t size)
{
    static const char failed[] = "failed: ";
    const char *at = strstr(errors, failed);

    at = at ? at + strlen(failed) : errors;
    (void)text_print(ret, size, "%.*s", (int)strcspn(at, "\n"), at);
}

/* A trial that took too long says nothing: a lock may hold up every login for a while. */
static int try_upstream_judge(struct action *action, const struct child_end *end, struct err *err)
{
    const struct pg *pg = action->ctx;
    char reason[TEXT_SIZE] = "";
    char role[NAME_SIZE];

    if (end->status == PSQL_NO_CONNECTION)
        try_upstream_reason(end->errors, reason, sizeof reason);
    /* The second text is libpq's, for a server that speaks another language. */
    if (reason[0] && (strstr(reason, PASSWORD_FAILED) || strstr(end->errors, "password retrieved from file"))) {
        conninfo_value(pg->config.conninfo, "user", role, sizeof role);
        login_explain_password(role, strcmp(role, pg->config.replication_user) != 0 ? pg->config.replication_user : "",
                               pg->config.passfile, reason, sizeof reason);
    }
    return reason[0] ? err_set(err, ERR_DB_CONN, "%s", reason) : 0;
}

/* A connection string that libpq does not understand is not tried. */
static int try_upstream_run(struct action *action, struct err *err)
{
    const struct pg *pg = action->ctx;
    char *other = action->state;
    const struct conninfo_pair pairs[] = {
        { "replication", "true" }, { "dbname", "replication" },      { "application_name", "raftmgr" },
        { "options", NULL },       { "target_session_attrs", NULL },
    };
    char program[PROGRAM_PATH_SIZE];
    char password[CONNINFO_ENV_SIZE] = "";
    AUTO(buf) upstream = { .max = SETTINGS_CONNINFO_MAX };
    AUTO(buf) target = { .max = SETTINGS_CONNINFO_MAX };

    (void)err;
    conninfo_take_own_files(other, pg->config.conninfo);
    int failed = conninfo_change(other, pairs, ARRAY_LEN(pairs), &upstream, NULL);
    buf_put_u8(&upstream, 0);
    if (!failed)
        failed = conninfo_for_program((const char *)upstream.bytes, pg->config.replication_user, pg->config.passfile,
                                      &target, password, NULL);
    const char *argv[] = { action_program(action, "psql", program),
                           "--no-psqlrc",
                           "--no-password",
                           "--command=IDENTIFY_SYSTEM",
                           (const char *)target.bytes,
                           NULL };
    return failed ? 0 : action_run(action, argv, password[0] ? password : NULL, try_upstream_judge);
}

static void try_upstream_ended(void *ctx, const struct pg_result *result)
{
    const struct pg *pg = ctx;

    pg->callbacks.tried_upstream(pg->callbacks.ctx, result->code == -(int)ERR_DB_CONN ? result->text : "");
}

void pg_try_upstream(struct pg *pg, const char *conninfo)
{
    static const struct step steps[] = { { "reading files", action_read_ahead, ALWAYS },
                                         { "connecting", try_upstream_run, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), CONNINFO_SIZE, NULL };

    (void)text_copy(pg_begin_aside(pg, ASIDE_UPSTREAM, &procedure, TRY_US, try_upstream_ended), CONNINFO_SIZE,
                    conninfo);
}
