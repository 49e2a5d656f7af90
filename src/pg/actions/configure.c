/*
 * configure.c - ACT_CONFIGURE, ACT_DETACH: change a running server.
 *
 * A reload alone does not detach a standby from its upstream (R4). While replay is paused or blocked, the WAL receiver
 * goes on acknowledging WAL: the startup process ends it only when it next asks for WAL. So the action ends the
 * receiver by a signal, which needs no connection and works while the server starts. The startup process may already
 * have asked for another receiver with the old settings, which appears a moment later. So several checks in a row must
 * find no receiver. They count only after the postmaster has answered a new connection, which it does after its pending
 * signals. A stalled postmaster has not passed the reload on, and may start that receiver much later.
 *
 * The answer comes from a new process, which may first wait for the name service (log_hostname). So if the answer is
 * late, it is enough that the postmaster has handled all its signals.
 */
#include <signal.h>

#include "base/clock.h"
#include "pg/actions/common_steps.h"
#include "pg/actions/procedures.h"
#include "pg/connections/postmaster.h"
#include "pg/status/health.h"

#define ANSWER_LATE_US INT64_C(200000)
#define CHECK_EVERY_MS 2
#define CHECKS_WITHOUT_RECEIVER 4
#define SESSIONS_END_MS 250 /* then the startup process is woken, and the action may be repeated */

static bool configure_server_runs(const struct action *action)
{
    return action->probe->postmaster.pid != 0; /* without a server the settings take effect at the next start */
}

static int configure_write_settings(struct action *action, struct err *err)
{
    (void)probe_find_postmaster(action->probe);
    return step_write_settings(action, err);
}

static int configure_write_hba(struct action *action, struct err *err)
{
    struct probe *probe = action->probe;
    return hba_rewrite(&probe->hba, probe->postmaster.pid, action->what.conf.agent_only, err);
}

static bool configure_ends_sessions(const struct action *action)
{
    return action->what.ends_sessions && configure_server_runs(action);
}

static int configure_end_sessions(struct action *action, struct err *err)
{
    (void)err;
    postmaster_end_sessions(action->probe->postmaster.pid);
    return action_later(action, SESSIONS_END_MS, step_load_settings);
}

static const struct step configure_steps[] = {
    { "removing settings from postgresql.auto.conf", step_keep_auto_conf, ALWAYS },
    { "writing the settings file", configure_write_settings, ALWAYS },
    { "writing pg_hba.conf", configure_write_hba, ALWAYS },
    { "loading the settings", step_load_settings, ALWAYS },
    { "confirming the settings", step_confirm_settings, configure_server_runs },
    { "ending the sessions that hold up the replay", configure_end_sessions, configure_ends_sessions },
};

const struct procedure configure_procedure = { configure_steps, ARRAY_LEN(configure_steps), 0, NULL };

/* --- detach --- */

static int detach_write_settings(struct action *action, struct err *err)
{
    action->what.conf.upstream = 0;
    action->probe->postmaster.detached_at_us = clock_boot_us();
    return configure_write_settings(action, err);
}

static int detach_load_settings(struct action *action, struct err *err)
{
    action->probe->postmaster.detached_at_us = configure_server_runs(action) ? clock_boot_us() : 0;
    return step_load_settings(action, err);
}

static int detach_end_receiver(struct action *action, struct err *err)
{
    pid_t postmaster = action->probe->postmaster.pid;

    (void)err;
    if (!postmaster)
        return 0;
    if (action_step_us(action) >= ANSWER_LATE_US && health_postmaster_is_idle(action->probe))
        action->probe->postmaster.detached_at_us = 0;
    const bool reloads = action->probe->postmaster.detached_at_us != 0;
    action_waits_for(action, "%s", reloads ? "the postmaster to answer" : "the WAL receiver to end");
    if (reloads)
        health_greet_now(action->probe, clock_boot_us());
    if (postmaster_signal_receivers(postmaster, SIGTERM) > 0 || reloads)
        action->tries = 0;
    else
        action->tries++;
    if (action->tries == CHECKS_WITHOUT_RECEIVER / 2)
        probe_refresh(action->probe); /* the session can confirm the settings during the remaining checks */
    return action->tries >= CHECKS_WITHOUT_RECEIVER ? 0 : action_later(action, CHECK_EVERY_MS, detach_end_receiver);
}

/* A server that accepts connections can confirm the settings, even if no connection has succeeded yet (a wrong
 * password). A server that is still starting has to be asked later. */
static bool detach_takes_connections(const struct action *action)
{
    const struct postmaster_process *postmaster = &action->probe->postmaster;
    struct postmaster_file file = { 0 };
    bool ready = postmaster_read(action->config->data_directory, &file) && file.status == POSTMASTER_READY;

    return postmaster->pid && (postmaster->role_known || ready);
}

static const struct step detach_steps[] = {
    { "removing settings from postgresql.auto.conf", step_keep_auto_conf, ALWAYS },
    { "writing the settings file", detach_write_settings, ALWAYS },
    { "writing pg_hba.conf", configure_write_hba, ALWAYS },
    { "loading the settings", detach_load_settings, ALWAYS },
    { "ending the WAL receiver", detach_end_receiver, configure_server_runs },
    { "confirming the settings", step_confirm_settings, detach_takes_connections },
};

const struct procedure detach_procedure = { detach_steps, ARRAY_LEN(detach_steps), 0, NULL };
