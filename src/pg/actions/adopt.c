/*
 * adopt.c - ACT_ADOPT: takes a running server under management without a restart.
 *
 * The action writes the settings file and the include line, and makes standby.signal. The server goes on reading
 * postgresql.conf itself, so postgresql.auto.conf gets the pin (auto_conf.h), and loses the settings that would
 * override raftmgr's. Settings that a reload cannot change show as pending_restart afterwards.
 */
#include "pg/actions/common_steps.h"
#include "pg/actions/procedures.h"
#include "pg/files/copy_config.h"
#include "pg/files/settings_file.h"
#include "pg/files/signal_files.h"

static int adopt_find_server(struct action *action, struct err *err)
{
    return probe_find_postmaster(action->probe) ? 0 : err_set(err, ERR_REFUSED, "no server runs");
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
    { "removing settings from postgresql.auto.conf", step_keep_auto_conf, ALWAYS },
    { "making standby.signal", adopt_make_signal, ALWAYS },
    { "loading the settings", step_load_settings, ALWAYS },
    { "confirming the settings", step_confirm_settings, ALWAYS },
};

const struct procedure adopt_procedure = { adopt_steps, ARRAY_LEN(adopt_steps), 0, NULL };
