/*
 * daemon_service.c - rmctl daemon start and daemon stop: raftmgrd of this host, by the service manager.
 *
 * PostgreSQL goes on without raftmgrd, but only until the lease ends: then another node takes over. So the command
 * refuses a stop that would cause this.
 */

#include "cli/host/daemon_service.h"
#include "base/clock.h"
#include "base/last_error.h"
#include "cli/await.h"
#include "cli/host/system.h"
#include "cli/rights/rights.h"
#include "cli/say.h"

#define ANNOUNCE_MS 2000
#define FILE_TIME_STEP_US 10000 /* the kernel takes a file's time from a clock that lags by up to one tick */

/* Whether the other voters are a majority without this node. */
static bool daemon_has_majority_without(const struct status *status, int64_t self)
{
    const struct reply_numbers *voters = &status->raft.voters;
    size_t others = 0;

    EACH (voter, *voters)
        others += *voter != self && status_member_by_id(status, *voter)->reachable;
    return !reply_numbers_contain(voters, self) || others > voters->count / 2;
}

/* What the end of this daemon would do to the cluster; NULL: it does no harm. */
static const char *daemon_find_harm(const struct status *status)
{
    int64_t self = status->node.node_id;

    if (status->paused || !status->primary.given)
        return NULL;
    if (status->primary.node_id == self)
        return "this node is the primary: without raftmgrd, its PostgreSQL is stopped and another node takes over";
    if (!daemon_has_majority_without(status, self))
        return "the other nodes that answer are not a majority: the primary would be stopped";
    return NULL;
}

/* A daemon that hangs can only be stopped by force, because nothing shows what that does to the cluster. */
static int daemon_ask_harm(struct cli *cli, const char **ret_harm, bool *ret_is_primary, struct err *err)
{
    AUTO(status) status = { 0 };
    int failed = status_ask(cli, &status, cli->hint, err);

    *ret_harm = failed ? "raftmgrd does not answer, so this node may be the primary" : daemon_find_harm(&status);
    *ret_is_primary = !failed && status.primary.node_id == status.node.node_id;
    if (failed == -(int)ERR_TIMEOUT && cli->options.force)
        return 0;
    if (failed == -(int)ERR_TIMEOUT)
        (void)snprintf(cli->hint, sizeof cli->hint,
                       "this node may be the primary; --force stops raftmgrd all the same");
    if (failed != -(int)ERR_DAEMON)
        return failed;
    cli->hint[0] = '\0';
    return err_set(err, ERR_DAEMON, "raftmgrd is not running");
}

static int daemon_check_options(struct cli *cli, struct err *err)
{
    if (cli->options.no_wait && cli->options.given[OPTION_WAIT])
        return err_set(err, ERR_USAGE, "--wait and --no-wait cannot be used together");
    return cli_load_settings(cli, err);
}

const char *daemon_configured(const struct settings *settings, bool up)
{
    return up ? settings->repmgrd_service_start_command : settings->repmgrd_service_stop_command;
}

/* One of its words is the path or the service of a program of repmgr, such as repmgrd or repmgr-15. */
bool daemon_calls_repmgr(const char *command)
{
    static const char ends[] = " \t;|&<>()`'\"$=/";

    for (; *command; command += strcspn(command, ends), command += strspn(command, ends)) {
        size_t length = strcspn(command, ends);
        bool file = length >= 5 && !strncmp(command + length - 5, ".conf", 5);
        if (!strncmp(command, "repmgr", 6) && command[length] != '/' && !file)
            return true;
    }
    return false;
}

/*
 * The command of the configuration, or systemctl's. Root does not run what another user has written into the file: the
 * user of PostgreSQL, or anyone by a file in the directory where rmctl was called. A command that came from repmgr.conf
 * is not run: repmgrd would start beside raftmgrd.
 */
static int daemon_choose_command(struct cli *cli, bool up, const char **ret_command, struct err *err)
{
    const char *configured = daemon_configured(&cli->settings, up);

    if (!*configured || daemon_calls_repmgr(configured)) {
        static struct path usual;
        usual = text_of("systemctl %s %s", up ? "start" : "stop", system_service(cli->config_path).text);
        *ret_command = usual.text;
        if (system_has_service(cli->config_path))
            return 0;
        (void)snprintf(cli->hint, sizeof cli->hint,
                       "set repmgrd_service_start_command and repmgrd_service_stop_command");
        return err_set(err, ERR_REFUSED, "'%s' is not the configuration of the service raftmgrd", cli->config_path);
    }
    *ret_command = configured;
    if (!rights_of_root() ||
        root_ask(ROOT_DAEMON_COMMAND, ROOT_WORDS_OF(up ? "start" : "stop", "check"), NULL, NULL, NULL) == 0)
        return 0;
    (void)snprintf(cli->hint, sizeof cli->hint,
                   "run rmctl as the user of raftmgrd, or let only root write this file and its directories");
    return err_set(err, ERR_REFUSED, "root does not run the command \"%s\", because other users can change '%s'",
                   configured, cli->config_path);
}

int daemon_check_stop(struct cli *cli, struct err *err)
{
    const char *command;
    int failed = daemon_choose_command(cli, false, &command, err);

    if (failed || rights_of_root() || command == daemon_configured(&cli->settings, false))
        return failed;
    (void)snprintf(cli->hint, sizeof cli->hint, "run this command as root, or set repmgrd_service_stop_command");
    return err_set(err, ERR_REFUSED, "only root can stop raftmgrd, which would start PostgreSQL again");
}

/* Returns whether the daemon has left an error since that moment of the wall clock, and then sets it. */
static bool daemon_quote_error(const struct cli *cli, int64_t since_us, struct err *err)
{
    const struct last_error last = last_error_read(cli->settings.control_socket);

    if (last.wall_us < since_us - FILE_TIME_STEP_US || !last.text[0])
        return false;
    (void)err_set(err, ERR_DAEMON, "raftmgrd does not start: %s", last.text);
    return true;
}

/* The value of --action would not tell, because `daemon stop` accepts that option and ignores it. */
static bool daemon_stops_with_server(const struct cli *cli)
{
    return cli->command->stops_server;
}

/* Runs the command, and waits until the daemon answers, or does not answer any more. */
static int daemon_order(struct cli *cli, bool up, struct err *err)
{
    const struct options *options = &cli->options;
    const char *configured = daemon_configured(&cli->settings, up);
    const int64_t begun_us = clock_wall_us();
    const char *command;

    if (daemon_calls_repmgr(configured)) {
        say(SAY_WARNING, "the command \"%s\" in '%s' is for repmgrd, and is not run", configured, cli->config_path);
        say(SAY_HINT, "remove repmgrd_service_start_command and repmgrd_service_stop_command from this file");
    }
    int failed = daemon_choose_command(cli, up, &command, err);
    if (failed)
        return failed;
    bool needs_root = command != configured && !rights_of_root();
    if (options->dry_run) {
        say(SAY_INFO, "would execute \"%s\"", command);
        if (needs_root)
            say(SAY_WARNING, "systemd refuses this to other users than root, unless a rule of polkit allows it");
        return 0;
    }
    say(SAY_DEBUG, "executing \"%s\"", command);
    const char *const argv[] = { "sh", "-c", command, NULL };
    failed = rights_of_root()
                 ? root_ask(ROOT_DAEMON_COMMAND, ROOT_WORDS_OF(up ? "start" : "stop", "run"), NULL, NULL, NULL)
                 : system_run(argv, NULL);
    if (failed && !needs_root && up && daemon_quote_error(cli, begun_us, err))
        return -ERR_DAEMON;
    if (failed) {
        (void)text_print(cli->hint, sizeof cli->hint, "%s%s%s %s in raftmgr.conf", needs_root ? "run \"sudo " : "",
                         needs_root ? command : "", needs_root ? "\", or set" : "look at the log of raftmgrd, and at",
                         up ? "repmgrd_service_start_command" : "repmgrd_service_stop_command");
        return err_set(err, ERR_DAEMON, "the command \"%s\" failed", command);
    }
    if (options->no_wait)
        return 0;
    if (!await_status(cli, options->wait_s, up ? await_answers : await_silent, NULL)) {
        if (up && daemon_quote_error(cli, begun_us, err))
            return -ERR_DAEMON;
        (void)snprintf(cli->hint, sizeof cli->hint, "look at the log of raftmgrd");
        return err_set(err, ERR_DAEMON, "raftmgrd %s after %d s", up ? "does not answer" : "still runs",
                       (int)options->wait_s);
    }
    say(SAY_NOTICE, "raftmgrd was %s%s", up ? "started" : "stopped",
        up || daemon_stops_with_server(cli) ? "" : "; PostgreSQL keeps running");
    return 0;
}

int run_daemon_start(struct cli *cli, struct err *err)
{
    int failed = daemon_check_options(cli, err);

    if (failed)
        return failed;
    if (await_status(cli, 0, await_answers, NULL))
        return err_set(err, ERR_DAEMON, "raftmgrd is running already");
    return daemon_order(cli, true, err);
}

/* Says whether PostgreSQL will stop next. If the daemon is too old for this, commits only wait a little longer. */
static void daemon_announce_server_stop(const struct cli *cli, bool cancel)
{
    json_auto_t *result = NULL;
    char hint[HINT_SIZE];
    struct err ignored;

    (void)control_ask(cli->settings.control_socket, "expect_stop", json_pack("{s:b}", "cancel", cancel), ANNOUNCE_MS,
                      &result, hint, &ignored);
}

int run_daemon_stop(struct cli *cli, struct err *err)
{
    const char *harm = NULL;
    bool is_primary = false;
    int failed = daemon_check_options(cli, err);

    if (!failed)
        failed = daemon_ask_harm(cli, &harm, &is_primary, err);
    if (failed)
        return failed;
    if (harm && !cli->options.force) {
        (void)snprintf(cli->hint, sizeof cli->hint, "run \"rmctl service pause\" first, or %s; --force stops it anyway",
                       is_primary ? "\"rmctl switchover\"" : "bring the missing members back");
        return err_set(err, ERR_REFUSED, "%s", harm);
    }
    if (harm)
        say(SAY_WARNING, "%s", harm);
    const bool announces = daemon_stops_with_server(cli) && !cli->options.dry_run;
    if (announces)
        daemon_announce_server_stop(cli, false);
    failed = daemon_order(cli, false, err);
    if (announces && failed) /* otherwise a plain restart of the daemon could stop the server */
        daemon_announce_server_stop(cli, true);
    return failed;
}
