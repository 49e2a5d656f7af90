/*
 * adopt.c - ACT_ADOPT: takes a running server under management without a restart.
 *
 * The action writes the settings file and the include line, and makes standby.signal. ALTER SYSTEM may have put
 * settings of raftmgr into postgresql.auto.conf, which would override the settings file. The server resets them itself,
 * because it may be writing postgresql.auto.conf at this moment. With allow_alter_system = off (from PostgreSQL 17 on)
 * the server refuses the reset, and never writes that file. It also refuses a role that is no superuser. Then the
 * action removes the settings from the file. Settings that a reload cannot change show as pending_restart afterwards.
 */
#include "base/file.h"
#include "pg/actions/common_steps.h"
#include "pg/actions/procedures.h"
#include "pg/connections/rights.h"
#include "pg/files/copy_config.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/signal_files.h"

#define CLASHES_MAX 32 /* raftmgr's file has fewer settings */

struct adopt {
    bool may_alter_system;
    size_t clash_count; /* settings in postgresql.auto.conf that raftmgr's file also sets */
    char clashes[CLASHES_MAX][NAME_SIZE];
};

static int adopt_find_server(struct action *action, struct err *err)
{
    return probe_find_postmaster(action->probe) ? 0 : err_set(err, ERR_REFUSED, "no server runs");
}

static void adopt_add_clash(void *ctx, const char *name)
{
    struct adopt *adopt = ctx;

    if (adopt->clash_count < CLASHES_MAX)
        (void)text_copy(adopt->clashes[adopt->clash_count++], NAME_SIZE, name);
}

static int adopt_find_clashes(struct action *action, struct err *err)
{
    char path[FILE_PATH_SIZE];
    AUTO(buf) text = { 0 };

    (void)snprintf(path, sizeof path, "%s/postgresql.auto.conf", action->config->data_directory);
    int failed = file_read_text(path, SETTINGS_BYTES_MAX, &text, err);
    if (!failed)
        settings_text_each_clash((const char *)text.bytes, adopt_add_clash, action->state);
    return failed == -ERR_TOO_BIG ? failed : 0; /* without such a file there is nothing to reset */
}

static int adopt_alter_system_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct adopt *adopt = action->state;

    if (answer->problem[0])
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    adopt->may_alter_system =
        strcmp(PQgetvalue(answer->rows, 0, 0), "off") != 0 && rights_is_superuser(conn_pq(action->conn));
    return 0;
}

static int adopt_ask_alter_system(struct action *action, struct err *err)
{
    (void)err;
    return action_query(action, "SELECT current_setting('allow_alter_system', true)", adopt_alter_system_answered);
}

static bool adopt_may_alter_system(const struct action *action)
{
    const struct adopt *adopt = action->state;
    return adopt->may_alter_system;
}

static bool adopt_may_not_alter_system(const struct action *action)
{
    return !adopt_may_alter_system(action);
}

static int adopt_reset_answered(struct action *action, const struct conn_answer *answer, struct err *err);

/* ALTER SYSTEM cannot run in a transaction block: one setting is reset at a time. */
static int adopt_reset_clashes(struct action *action, struct err *err)
{
    struct adopt *adopt = action->state;
    char sql[128];

    (void)err;
    if (adopt->clash_count == 0)
        return 0;
    (void)snprintf(sql, sizeof sql, "ALTER SYSTEM RESET %s", adopt->clashes[--adopt->clash_count]);
    return action_query(action, sql, adopt_reset_answered);
}

static int adopt_reset_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    return answer->problem[0] ? err_set(err, ERR_DB_QUERY, "%s", answer->problem) : adopt_reset_clashes(action, err);
}

static int adopt_strip_auto_conf(struct action *action, struct err *err)
{
    return settings_file_strip_auto_conf(action->config, err);
}

static int adopt_end_restore(struct action *action, struct err *err)
{
    const struct pg_config *config = action->config;
    int failed = settings_file_config_is_apart(config) ? copy_config_remove(config->data_directory, err) : 0;

    return failed ? failed : copy_config_forget_target(config, err);
}

static int adopt_make_signal(struct action *action, struct err *err)
{
    return signal_files_make_standby(action->config->data_directory, err);
}

static const struct step adopt_steps[] = {
    { "finding the server", adopt_find_server, ALWAYS },
    { "removing what a restore has left", adopt_end_restore, ALWAYS },
    { "writing the settings file", step_write_settings, ALWAYS },
    { "connecting", step_connect, ALWAYS },
    { "reading postgresql.auto.conf", adopt_find_clashes, ALWAYS },
    { "asking whether ALTER SYSTEM is allowed", adopt_ask_alter_system, ALWAYS },
    { "resetting settings by ALTER SYSTEM", adopt_reset_clashes, adopt_may_alter_system },
    { "removing settings from postgresql.auto.conf", adopt_strip_auto_conf, adopt_may_not_alter_system },
    { "making standby.signal", adopt_make_signal, ALWAYS },
    { "loading the settings", step_load_settings, ALWAYS },
    { "confirming the settings", step_confirm_settings, ALWAYS },
};

const struct procedure adopt_procedure = { adopt_steps, ARRAY_LEN(adopt_steps), sizeof(struct adopt), NULL };
