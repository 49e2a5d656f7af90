/* failover.c - rmctl failover: status, accept-loss, write-off, host-off, start-alone. */
#include <unistd.h>

#include "base/shell.h"
#include "cli/control.h"
#include "cli/say.h"
#include "pg/other_server.h"

static int failover_request(struct cli *cli, const char *name, const char *code, json_t **ret_result, struct err *err)
{
    const struct options *options = &cli->options;
    const char *node = options->argument_count > 0 ? options->arguments[0] : "";
    json_t *arguments =
        json_pack("{s:s, s:s, s:b}", "node_name", node, "confirm", code ? code : "", "dry_run", options->dry_run);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    return control_command(cli, name, arguments, CONTROL_WAIT_MS, ret_result, err);
}

/* Nothing has changed yet. Prints the command that confirms the override. */
static void failover_print_code(const struct cli *cli, const json_t *result)
{
    say(SAY_NOTICE, "nothing was changed");
    say_advice(SAY_HINT,
               advice_here("%s%s%s --confirm=%s", cli->command_name, cli->options.argument_count > 0 ? " " : "",
                           cli->options.argument_count > 0 ? shell_word(cli->options.arguments[0]).text : "",
                           shell_word(result_text(result, "confirm")).text),
               "to confirm, run");
}

static int run_override(struct cli *cli, const char *name, const char *done, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = failover_request(cli, name, cli->options.code, &result, err);

    if (failed)
        return failed;
    if (result_true(result, "committed")) {
        say(SAY_NOTICE, "%s (node \"%s\")", done, result_text(json_object_get(result, "node"), "node_name"));
        say(SAY_HINT, "\"rmctl status --watch\" shows the progress");
    } else {
        failover_print_code(cli, result);
    }
    return 0;
}

int run_failover_status(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = failover_request(cli, "failover_status", NULL, &result, err);

    if (failed)
        return failed;
    if (!result_true(result, "open"))
        say(SAY_NOTICE, "no failover is waiting");
    else if (result_text(result, "loss")[0])
        say(SAY_HINT, "start raftmgrd on the missing nodes; if they are permanently lost, run \"rmctl failover "
                      "accept-loss\" or \"rmctl failover write-off NODE\"");
    return 0;
}

int run_write_off(struct cli *cli, struct err *err)
{
    return run_override(cli, "write_off", "the data of this node was given up", err);
}

int run_accept_loss(struct cli *cli, struct err *err)
{
    return run_override(cli, "accept_loss", "loss accepted: the most advanced reachable node will be promoted", err);
}

/*
 * The daemons know only each other. So rmctl asks the servers of the nodes whose daemon is silent: of the primary, or
 * of the others. ERR_REFUSED: one of them shows `refused` or more.
 */
static int failover_ask_servers(struct cli *cli, bool of_primary, enum other_server refused, struct err *err)
{
    AUTO(status) status = { 0 };
    int failed = cli_load_settings(cli, err);

    if (!failed)
        failed = status_ask(cli, &status, cli->hint, err);
    if (failed)
        return failed;
    EACH (member, status.members) {
        if (!member->is_data || member->reachable || (member->node_id == status.primary.node_id) != of_primary)
            continue;
        enum other_server found = other_server_ask(&cli->settings, member->conninfo);
        if (found < refused)
            continue;
        (void)text_copy(cli->hint, sizeof cli->hint,
                        of_primary ? "start raftmgrd there, or stop that server. If the node was detached, run \"rmctl "
                                     "detach\" on each other node"
                                   : "start raftmgrd there: then \"rmctl status\" says how this node comes back");
        return err_set(err, ERR_REFUSED, "PostgreSQL on node \"%s\" %s: its host is not %s", member->node_name,
                       found == OTHER_SERVER_WRITES ? "accepts writes" : "answers", of_primary ? "off" : "lost");
    }
    return 0;
}

int run_host_off(struct cli *cli, struct err *err)
{
    int failed = failover_ask_servers(cli, true, OTHER_SERVER_ANSWERS, err);

    if (failed)
        return failed;
    return run_override(cli, "host_off", "confirmed: the host is off, and the failover does not wait for it", err);
}

/* A person at a terminal has to confirm it by a code. A script has none, and goes on at once. */
int run_start_alone(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    bool asks = !options->code && isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
    json_auto_t *result = NULL;
    int failed = failover_ask_servers(cli, false, OTHER_SERVER_WRITES, err);

    if (!failed && options->code && !options->code[0])
        failed = err_set(err, ERR_USAGE, "--confirm needs the code");
    if (!failed)
        failed = control_command(
            cli, "start_alone", json_pack("{s:b, s:s*}", "dry_run", options->dry_run || asks, "confirm", options->code),
            CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    const char *name = result_text(json_object_get(result, "without"), "node_name");
    const char *code = result_text(result, "confirm");
    if (result_true(result, "begun")) {
        say(SAY_NOTICE, "this node starts without node \"%s\"; after its next boot it waits again", name);
        say(SAY_HINT, "\"rmctl status --watch\" shows the progress");
    } else if (options->dry_run) {
        say(SAY_INFO, "this node would start without node \"%s\"", name);
        say_advice(SAY_HINT, advice_here("rmctl failover start-alone --confirm=%s", shell_word(code).text),
                   "to confirm, run");
    } else {
        failed =
            err_advise(err, ERR_REFUSED, advice_here("rmctl failover start-alone --confirm=%s", shell_word(code).text),
                       "nothing was changed. To confirm, run");
    }
    return failed;
}
