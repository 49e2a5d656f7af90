/*
 * standby_promote.c - rmctl standby promote, and rmctl member take-back for the hosts that return after it.
 *
 * After the confirmation the daemon executes itself again, and the server is promoted. This command waits for that.
 */
#include "base/shell.h"
#include "cli/await.h"
#include "cli/say.h"

#define TAKE_BACK_S 3600 /* the hosts are rewound or cloned meanwhile */

static int promote_request(struct cli *cli, json_t **ret_result, struct err *err)
{
    const struct options *options = &cli->options;
    json_t *arguments =
        json_pack("{s:s, s:b}", "confirm", options->code ? options->code : "", "dry_run", options->dry_run);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    return control_command(cli, "standby_promote", arguments, CONTROL_WAIT_MS, ret_result, err);
}

/* This node is the primary and accepts writes. The daemon may be in the middle of its restart. */
static bool promote_is_done(const struct status *status, void *ctx)
{
    (void)ctx;
    return status->writable && status->primary.node_id == status->node.node_id;
}

/* The members that have answered are registered again, and commits wait for them as they should. */
static bool promote_is_followed(const struct status *status, void *ctx)
{
    int64_t missing = *(const int64_t *)ctx + 1;

    EACH (member, status->members)
        missing -= member->registered;
    return missing <= 0;
}

static int promote_wait(struct cli *cli, bool alone, int64_t staying, struct err *err)
{
    if (await_status(cli, cli->options.timeout_s, promote_is_done, NULL)) {
        say(SAY_NOTICE, "this node is the primary and accepts writes");
        if (alone && !await_status(cli, cli->options.timeout_s, promote_is_followed, &staying))
            say(SAY_WARNING, "not all members that have answered follow it yet: status here and there says why");
        if (alone)
            say(SAY_HINT, "when the missing hosts have returned, \"rmctl member take-back\" rejoins them");
        return 0;
    }
    (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl status\" says what it waits for; it continues by itself");
    return err_set(err, ERR_TIMEOUT, "this node is not the primary after %d s", cli->options.timeout_s);
}

/*
 * The request was not confirmed. A script that goes on after a success, for example to move an address, must not go on
 * here. The code stands in the error itself, because -q and -t hide hints.
 */
static int promote_tell_code(const struct cli *cli, const char *code, const char *condition, struct err *err)
{
    if (!cli->options.dry_run)
        return err_advise(err, ERR_PROMOTE, advice_here("rmctl standby promote --confirm=%s", shell_word(code).text),
                          "this node was not promoted. If %s, run", condition);
    say(SAY_NOTICE, "nothing was changed");
    say_advice(SAY_HINT, advice_here("rmctl standby promote --confirm=%s", shell_word(code).text), "if %s, run",
               condition);
    return 0;
}

int run_standby_promote(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = promote_request(cli, &result, err);

    if (failed == -(int)ERR_REFUSED)
        err->code = ERR_PROMOTE; /* repmgr's exit status, for example if there is a primary */
    if (failed)
        return -(int)err->code;
    bool alone = !result_true(result, "by_election");
    if (result_true(result, "begun"))
        failed = promote_wait(cli, alone, result_number(result, "staying", 0), err);
    else if (result_has(result, "confirm"))
        failed = promote_tell_code(cli, result_text(result, "confirm"),
                                   alone                          ? "all missing servers are certainly stopped"
                                   : result_true(result, "unfit") ? "you accept this risk"
                                                                  : "you accept this loss",
                                   err);
    else if (result_true(result, "would_begin"))
        say(SAY_INFO, "no client can commit on the primary: a failover to this node would begin");
    else
        say(SAY_INFO, "this node would become a candidate in the failover that waits");
    return failed;
}

int run_member_take_back(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    int limit_s = options->code && !options->given[OPTION_TIMEOUT] ? TAKE_BACK_S : options->timeout_s;
    json_auto_t *result = NULL;
    json_t *arguments = json_pack("{s:s*, s:b, s:i}", "confirm", options->code, "dry_run", options->dry_run,
                                  "timeout_ms", limit_s * 1000);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed = control_command(cli, "member_take_back", arguments, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    const char *code = result_text(result, "confirm");
    if (result_true(result, "taken"))
        say(SAY_NOTICE, "the hosts that have returned are members again");
    else if (!code[0])
        say(SAY_NOTICE, "no host waits to be taken back. One that is missing has to run raftmgrd, and reach a member");
    else if (options->dry_run)
        say_advice(SAY_NOTICE, advice_here("rmctl member take-back --confirm=%s", shell_word(code).text),
                   "nothing was changed. To confirm, run");
    else
        failed = err_advise(err, ERR_REFUSED, advice_here("rmctl member take-back --confirm=%s", shell_word(code).text),
                            "nothing was changed. To confirm, run");
    return failed;
}
