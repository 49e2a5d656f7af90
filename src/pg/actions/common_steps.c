/* common_steps.c - connecting, and putting settings into effect. See common_steps.h. */
#include "pg/actions/common_steps.h"

#include <signal.h>
#include <stdlib.h>

#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/status/server_log.h"
#include "pg/upkeep/force_keeper.h"
#include "pg/upkeep/sync_keeper.h"

#define CONFIRM_EVERY_MS 5
#define SESSION_EVERY_MS 20
#define SESSION_FIRST_US 250000 /* a login costs more than the answers of an open session */
#define SESSION_FIRST_EVERY_MS 1
#define SESSION_SLOWER 4 /* a pause grows by this part of the time so far, since the server needs the processor */
#define FAILED_EVERY_MS 10
/* After so many failures the cause will probably last, and so will a login that the server has refused before (a wrong
 * password, say). Each further attempt adds a line to the server's log, so attempts become rare. */
#define FAILED_QUICK 50
#define FAILED_PATIENT_MS 250
#define RELOAD_EVERY 100 /* attempts */
#define LAST_LINES_MS 50 /* the logging collector writes the server's last lines when the server has ended */

int step_write_settings(struct action *action, struct err *err)
{
    int failed = settings_file_write(action->config, &action->what.conf, &action->settings_written, err);

    if (!failed)
        probe_settings_written(action->probe, action->settings_written);
    return failed;
}

int step_keep_auto_conf(struct action *action, struct err *err)
{
    (void)probe_find_postmaster(action->probe);
    sync_keeper_repair(action->probe);
    return settings_file_keep_auto_conf(action->config, force_keeper_pin(action->probe), action->what.kind == ACT_ADOPT,
                                        action->what.kind == ACT_CONFIGURE ? action->result.removed : NULL, err);
}

int step_load_settings(struct action *action, struct err *err)
{
    (void)err;
    (void)probe_signal_postmaster(action->probe, SIGHUP);
    return 0;
}

static int confirm_again(struct action *action)
{
    bool quick = ++action->tries <= FAILED_QUICK && !action->probe->status.login_refused;

    return action_later(action, quick ? FAILED_EVERY_MS : FAILED_PATIENT_MS, step_confirm_settings);
}

static int confirm_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    char wanted[SETTINGS_VALUE_MAX];

    (void)err;
    if (answer->problem[0]) {
        action_waits_for(action, "the server: %s", answer->problem);
        return confirm_again(action);
    }
    uint64_t loaded = strtoull(PQgetvalue(answer->rows, 0, 0), NULL, 10);
    settings_text_sync_names(&action->what.conf, wanted, sizeof wanted);
    if (loaded != action->settings_written) {
        action_waits_for(action,
                         "the settings to be loaded: see the server's log for a mistake in a configuration file");
        action->loads++;
        /* While commits wait for no standby, the first repetitions come after 2, 4, 8... answers. */
        const bool lapses = wanted[0] && !PQgetvalue(answer->rows, 0, 1)[0];
        if (action->loads % RELOAD_EVERY == 0 ||
            (lapses && action->loads > 1 && (action->loads & (action->loads - 1)) == 0)) {
            /* ALTER SYSTEM may have put the earlier values into the pin. */
            (void)auto_conf_edit(action->config->data_directory, &(struct auto_conf_edit){ .pin = PIN_KEEP }, NULL);
            (void)probe_signal_postmaster(action->probe, SIGHUP);
        }
        return action_later(action, CONFIRM_EVERY_MS, step_confirm_settings);
    }
    if (strcmp(PQgetvalue(answer->rows, 0, 1), wanted) != 0) {
        action_waits_for(action, "synchronous_standby_names, which is overridden elsewhere");
        return action_later(action, FAILED_EVERY_MS, step_confirm_settings);
    }
    probe_settings_loaded(action->probe, action->settings_written);
    return 0;
}

static int confirm_connected(struct action *action, const struct conn_answer *answer, struct err *err)
{
    (void)err;
    if (answer->problem[0]) {
        action_waits_for(action, "a connection: %s", answer->problem);
        /* A crowd excuses a server that is slow, and not one that says no. */
        if (action->calm_us < action->what.timeout_us && action->probe->status.login_refused && !action->probe->conn)
            action_limit_step(action, action->calm_us);
        return confirm_again(action);
    }
    return action_query(action,
                        "SELECT current_setting('raftmgr.written', true), current_setting('synchronous_standby_names')",
                        confirm_answered);
}

static bool confirm_is_done(const struct action *action)
{
    return action->probe->settings_loaded == action->settings_written && action->probe->as_written;
}

/* A standby may refuse new connections, or not answer them. Then its open session, which the probe asks, can confirm
 * the settings too. */
static int confirm_by_session(struct action *action, struct err *err)
{
    (void)err;
    if (confirm_is_done(action))
        return 0;
    probe_refresh(action->probe);
    return action_later(action, SESSION_EVERY_MS, confirm_by_session);
}

int step_confirm_settings(struct action *action, struct err *err)
{
    char reason[TEXT_SIZE];

    /* Such a server may take no session for hours. Its settings stay unconfirmed, which is no failure. */
    if (action->probe->status.unopened && action->probe->status.receiver_streaming)
        return 0;
    if (action->what.confirm_us > 0)
        action_limit_step(action, action->what.confirm_us);
    if (action->probe->conn && action->probe->status.state == PG_STANDBY && action_step_us(action) < SESSION_FIRST_US) {
        if (confirm_is_done(action))
            return 0;
        probe_refresh(action->probe);
        return action_later(action, SESSION_FIRST_EVERY_MS + (unsigned)(action_step_us(action) / 1000 / SESSION_SLOWER),
                            step_confirm_settings);
    }
    if (probe_find_postmaster(action->probe)) {
        (void)action_connect(action, confirm_connected);
        return action->tries > 0 ? confirm_by_session(action, err)
                                 : action_later(action, SESSION_EVERY_MS, confirm_by_session);
    }
    server_log_explain(action->probe, reason, sizeof reason);
    return err_set(err, ERR_COMMAND, "the server is gone: %s", reason);
}

int step_await_log(struct action *action, step_fn fn)
{
    return action_later(action, LAST_LINES_MS, fn);
}
