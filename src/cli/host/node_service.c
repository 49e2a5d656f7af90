/*
 * node_service.c - repmgr's node service: what is done to the PostgreSQL of this host.
 *
 * repmgr calls pg_ctl. Here raftmgrd does what it can do safely: a restart keeps the node's role, and a promotion is a
 * switchover. A server stays stopped only while no raftmgrd runs that would start it again.
 */
#include <signal.h>
#include <strings.h>
#include <time.h>

#include "cli/await.h"
#include "cli/host/daemon_service.h"
#include "cli/say.h"
#include "pg/actions/hurry.h"
#include "pg/connections/server_signal.h"
#include "pg/files/wal.h"

/* -- start and stop ----------------------------------------------------------------------------------------------- */

static bool server_serves(const struct status *status, void *ctx)
{
    (void)ctx;
    return status_own_member(status)->answering;
}

static int node_service_start(struct cli *cli, struct err *err)
{
    int failed = 0;

    if (!await_status(cli, 0, await_answers, NULL))
        failed = run_daemon_start(cli, err);
    if (failed || cli->options.dry_run)
        return failed;
    if (!await_status(cli, cli->options.timeout_s, server_serves, NULL)) {
        (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl status\" says what it waits for");
        return err_set(err, ERR_COMMAND, "PostgreSQL does not answer after %d s", (int)cli->options.timeout_s);
    }
    say(SAY_NOTICE, "PostgreSQL runs");
    return 0;
}

static bool is_other_primary(const struct status *status, void *ctx)
{
    int64_t primary = status->primary.node_id;

    (void)ctx;
    return status->paused || primary != status->node.node_id;
}

/* Ends the server by a fast shutdown, and waits for its end. No raftmgrd may run, or start meanwhile. */
static int server_stop(struct cli *cli, struct err *err)
{
    static const struct pg_action stop = { .kind = ACT_STOP, .planned = true };
    const char *data_directory = cli->settings.data_directory;
    const struct timespec pause = { .tv_nsec = HURRY_EVERY_MS * 1000000L };
    char held_by[HOLDERS_TEXT_SIZE] = "";
    struct control control;
    struct hurry hurry;

    int left = await_lock(cli, cli->options.wait_s, err);
    if (left == 0)
        left = server_signal(data_directory, SIGINT, err);
    hurry_begin(&hurry, data_directory, &stop, NULL);
    for (int waited_ms = 0; left > 0 && waited_ms < cli->options.timeout_s * 1000; waited_ms += HURRY_EVERY_MS) {
        (void)nanosleep(&pause, NULL);
        left = server_signal(data_directory,
                             hurry_turn(&hurry, server_postmaster(data_directory), held_by) ? 0 : SIGQUIT, err);
    }
    if (held_by[0])
        say(SAY_WARNING, "the stop was held up: %s", held_by);
    if (left > 0)
        return err_set(err, ERR_COMMAND, "PostgreSQL has not stopped after %d s", (int)cli->options.timeout_s);
    if (left == 0 && hurry.hopeless && control_read(data_directory, &control, NULL) == 0 &&
        control.state == CONTROL_IN_PRODUCTION)
        return err_set(err, ERR_COMMAND,
                       "PostgreSQL is stopped, but not cleanly: its next start empties the unlogged tables");
    return left;
}

/* What raftmgrd has to do before the server may stop: another node takes over, and nothing starts the server again. */
static int node_service_release(struct cli *cli, struct err *err)
{
    if (!await_status(cli, 0, await_answers, NULL)) {
        if (cli->options.force)
            return 0;
        (void)text_copy(cli->hint, sizeof cli->hint, "start raftmgrd, or use --force if it may stop");
        return err_set(err, ERR_DAEMON, "raftmgrd does not answer, so this server may be the primary");
    }
    int failed = daemon_check_stop(cli, err);
    if (failed)
        return failed;
    if (!await_status(cli, 0, is_other_primary, NULL)) {
        cli->options.given[OPTION_WARM_TIMEOUT] = true; /* 0: a host that stops does not wait for a cache */
        failed = run_switchover(cli, err);
        if (failed)
            (void)text_copy(cli->hint, sizeof cli->hint,
                            "to stop PostgreSQL without a new primary, run \"rmctl pause\" first");
        if (failed || cli->options.dry_run) /* what a stop of raftmgrd would do is known after the switchover */
            return failed;
    }
    return run_daemon_stop(cli, err);
}

static int node_service_stop(struct cli *cli, struct err *err)
{
    int failed = node_service_release(cli, err);

    if (failed || cli->options.dry_run)
        return failed;
    failed = server_stop(cli, err);
    if (!failed)
        say(SAY_NOTICE, "PostgreSQL is stopped until raftmgrd is started again");
    return failed;
}

/* -- the other actions -------------------------------------------------------------------------------------------- */

static int node_service_reload(struct cli *cli, struct err *err)
{
    int found = server_signal(cli->settings.data_directory, cli->options.dry_run ? 0 : SIGHUP, err);

    if (found == 0)
        return err_set(err, ERR_COMMAND, "PostgreSQL does not run in '%s'", cli->settings.data_directory);
    if (found > 0 && !cli->options.dry_run)
        say(SAY_NOTICE, "PostgreSQL reads its settings again");
    return found > 0 ? 0 : found;
}

static const struct service_action {
    const char *name;
    const char *command; /* that does the same */
    int (*run)(struct cli *cli, struct err *err);
} service_actions[] = {
    { "start", "rmctl daemon start", node_service_start },
    { "stop", "rmctl switchover; rmctl daemon stop; pg_ctl stop -m fast", node_service_stop },
    { "restart", "rmctl restart", run_restart },
    { "reload", "pg_ctl reload", node_service_reload },
    { "promote", "rmctl standby switchover", run_standby_switchover },
};

static void node_service_list(const struct service_action *only)
{
    if (only) {
        puts(only->command);
        return;
    }
    puts("Following commands would be executed for each action:\n");
    for (size_t i = 0; i < ARRAY_LEN(service_actions); i++)
        printf("%9s: \"%s\"\n", service_actions[i].name, service_actions[i].command);
    putchar('\n');
}

int run_node_service(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    const struct service_action *action = NULL;

    for (size_t i = 0; options->action && i < ARRAY_LEN(service_actions); i++)
        if (strcasecmp(options->action, service_actions[i].name) == 0)
            action = &service_actions[i];
    if (!action && (options->action || !options->list_actions))
        return err_set(err, ERR_USAGE, "--action must be start, stop, restart, reload or promote");
    if (options->list_actions) {
        node_service_list(action);
        return 0;
    }
    int failed = cli_load_settings(cli, err);
    if (failed)
        return failed;
    if (cli->settings.node_kind == NODE_WITNESS)
        return err_set(err, ERR_REFUSED, "a witness has no PostgreSQL");
    if (options->dry_run)
        say(SAY_INFO, "would execute \"%s\"", action->command);
    return action->run(cli, err);
}
