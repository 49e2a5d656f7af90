/* switchover.c - rmctl switchover, and repmgr's standby switchover, which also works during a pause. */
#include "cli/await.h"
#include "cli/losses.h"
#include "cli/operate/interrupted.h"
#include "cli/operate/schedule.h"
#include "cli/say.h"
#include "core/words/units.h"

static void print_done(json_t *result)
{
    AUTO(switchover_reply) done = { 0 };

    switchover_reply_read(result, &done);
    say(SAY_NOTICE, "node \"%s\" (ID: %" PRId64 ") is primary now: fencing token %" PRId64 ", timeline %" PRId64,
        done.to.node_name, done.to.node_id, done.token, done.timeline);
    if (done.from.has_node_name)
        say(SAY_DETAIL, "node \"%s\" (ID: %" PRId64 ") is its standby", done.from.node_name, done.from.node_id);
    if (done.has_outage_ms) {
        say(SAY_DETAIL, "there was no primary for %s",
            duration_text(done.has_no_commits_ms ? done.no_commits_ms : done.outage_ms).text);
    }
    say(SAY_NOTICE, "STANDBY SWITCHOVER has completed successfully");
}

/* ends_pause: for a dry run, when a pause would end before the switchover. */
static int switchover_request(struct cli *cli, bool ends_pause, struct err *err)
{
    const struct options *options = &cli->options;
    const struct path accept = losses_given(options);
    json_auto_t *result = NULL;
    json_t *arguments =
        json_pack("{s:s, s:s, s:b, s:b, s:s*, s:i, s:s*}", "to", options->to ? options->to : "", "to_location",
                  options->to_location ? options->to_location : "", "dry_run", options->dry_run, "ends_pause",
                  ends_pause, "accept", options->accept[0] ? accept.text : NULL, "timeout_ms",
                  options->timeout_s * 1000, "confirm", options->code);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    /* A script that allows the command no more than --timeout leaves the other half to the switchover. */
    (void)json_object_set_new(
        arguments, "warm_timeout_s",
        json_integer(options->given[OPTION_WARM_TIMEOUT] ? options->warm_timeout_s : options->timeout_s / 2));
    int failed =
        control_command(cli, "switchover", arguments, options->timeout_s * 1000 + CONTROL_WAIT_EXTRA_MS, &result, err);
    if (options->dry_run && (failed == -(int)ERR_REFUSED || failed == -(int)ERR_NOT_FOUND))
        return err_wrap(err, "prerequisites for executing STANDBY SWITCHOVER are *not* met");
    if (failed)
        return failed;
    if (options->dry_run)
        say(SAY_INFO, "prerequisites for executing STANDBY SWITCHOVER are met");
    else
        print_done(result);
    return 0;
}

int run_switchover(struct cli *cli, struct err *err)
{
    struct options *options = &cli->options;

    if (options->argument_count > 0 && options->to && strcmp(options->to, options->arguments[0]) != 0)
        return err_set(err, ERR_USAGE, "two nodes are named: '%s' and --to=%s", options->arguments[0], options->to);
    if (options->argument_count > 0)
        options->to = options->arguments[0];
    if (options->to && options->to_location)
        return err_set(err, ERR_USAGE, "a node and --to-location cannot be used together");
    if ((options->to && !options->to[0]) || (options->to_location && !options->to_location[0]))
        return err_set(err, ERR_USAGE, "%s must not be empty", options->to ? "the name of the node" : "--to-location");
    if (schedule_is_meant(options) && options->accept[0])
        return err_set(err, ERR_USAGE,
                       "a scheduled switchover cannot keep --accept: set accepted_losses for the cluster");
    if (options->code && (!options->to || schedule_is_meant(options)))
        return err_set(err, ERR_USAGE, "--confirm needs the name of a node, and cannot be used with a schedule");
    if (schedule_is_meant(options))
        return schedule_command(cli, "switchover", options->to, run_switchover, err);
    return switchover_request(cli, false, err);
}

/* -- during a pause ----------------------------------------------------------------------------------------------- */

/*
 * repmgr's runbooks pause the daemons before a switchover. raftmgrd refuses one during a pause, because the old primary
 * has a lease without end then. So the command ends the pause, and pauses again after the switchover.
 */

#define ARMED_S 5 /* the primary's report of its lease and guard comes soon after the end of the pause */

static bool switchover_is_paused(const struct status *status, void *ctx)
{
    (void)ctx;
    return status->paused;
}

static bool switchover_is_armed(const struct status *status, void *ctx)
{
    (void)ctx;
    return status_primary_member(status)->guard_armed;
}

/* command: "pause" or "unpause". The hint of the switchover stays. */
static int switchover_set_pause(const struct cli *cli, const char *command, struct err *err)
{
    char hint[HINT_SIZE];
    json_auto_t *result = NULL;
    int failed = control_ask(cli->settings.control_socket, command, NULL, CONTROL_WAIT_MS, &result, hint, err);

    return failed;
}

/* A switchover that would be refused must not end the pause. */
static int switchover_check_in_pause(struct cli *cli, struct err *err)
{
    const struct options kept = cli->options;

    cli->options.dry_run = true;
    cli->options.json = kept.json && kept.dry_run;
    int failed = switchover_request(cli, true, err);
    cli->options = kept;
    return failed;
}

/* failed: how the switchover ended, with err. Its error matters more than that of the pause. */
static int switchover_pause_again(struct cli *cli, int failed, struct err *err)
{
    struct err problem;

    if (switchover_set_pause(cli, "pause", &problem) == 0) {
        interrupted_say(NULL);
        say(SAY_NOTICE, "failover is paused again: \"rmctl unpause\" ends the pause");
        return failed;
    }
    if (failed) {
        say(SAY_ERROR, "failover is not paused any more: %s", problem.text);
        return failed;
    }
    (void)text_copy(cli->hint, sizeof cli->hint, "run \"rmctl pause\" if you still need the pause");
    return err_set(err, ERR_INCOMPLETE, "this node is the primary, but failover is not paused any more: %s",
                   problem.text);
}

static int switchover_in_pause(struct cli *cli, struct err *err)
{
    bool again = !cli->options.force_unpause;
    int failed = switchover_check_in_pause(cli, err);

    if (failed || cli->options.dry_run)
        return failed;
    if (again)
        interrupted_say("failover is not paused any more. Run \"rmctl pause\" if you still need the pause");
    failed = switchover_set_pause(cli, "unpause", err);
    if (!failed) {
        say(SAY_NOTICE, "the pause has ended%s", again ? ". It begins again after the switchover" : "");
        (void)await_status(cli, ARMED_S, switchover_is_armed, NULL);
        failed = run_switchover(cli, err);
    }
    return again ? switchover_pause_again(cli, failed, err) : failed;
}

/* repmgr runs it on the standby that becomes primary. */
int run_standby_switchover(struct cli *cli, struct err *err)
{
    int failed = cli_load_settings(cli, err);

    if (failed)
        return failed;
    cli->options.to = cli->settings.node_name;
    return await_status(cli, 0, switchover_is_paused, NULL) ? switchover_in_pause(cli, err) : run_switchover(cli, err);
}
