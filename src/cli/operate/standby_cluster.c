/* standby_cluster.c - rmctl cluster follow, demote and promote. */
#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/shell.h"
#include "cli/await.h"
#include "cli/control.h"
#include "cli/host/node_claim.h"
#include "cli/host/system.h"
#include "cli/losses.h"
#include "cli/say.h"
#include "core/wal/source.h"

#define FIRST_COMMIT_S 5

static int standby_cluster_ask(struct cli *cli, const char *name, json_t *arguments, json_t **ret_result,
                               struct err *err)
{
    const struct options *options = &cli->options;
    const char *const values[] = { options->source, options->archive, options->source_end, options->node,
                                   options->code };

    /* An unset variable of a script must not turn a planned promotion into a forced one, for example. */
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        if (values[i] && !values[i][0]) {
            json_decref(arguments);
            return err_set(err, ERR_USAGE, "an option has an empty value");
        }
    }
    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    return control_command(cli, name, control_limit(cli, arguments), CONTROL_WAIT_MS, ret_result, err);
}

static json_t *standby_cluster_name_source(const struct options *options)
{
    const struct path accept = losses_given(options);

    return json_pack("{s:s*, s:s*, s:s*, s:s*, s:b, s:b}", "accept", options->accept[0] ? accept.text : NULL, "source",
                     options->source, "archive", options->archive, "confirm", options->code, "rewind", options->rewind,
                     "dry_run", options->dry_run);
}

int run_cluster_follow(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = standby_cluster_ask(cli, "cluster_follow", standby_cluster_name_source(&cli->options), &result, err);

    /* On a new host the daemon does not run yet. Root's command starts it. */
    if (failed == -(int)ERR_DAEMON && !cli->options.dry_run &&
        !file_exists(our_file_path(OUR_FILE_MEMBER, cli->settings.state_directory).text) &&
        system_start_daemon(cli->config_path)) {
        cli->hint[0] = '\0';
        failed = standby_cluster_ask(cli, "cluster_follow", standby_cluster_name_source(&cli->options), &result, err);
    }
    if (failed)
        return failed;
    if (result_true(result, "created")) {
        say(SAY_NOTICE, "the standby cluster was created");
        node_claim_all(&cli->settings);
    }
    if (result_has(result, "confirm")) {
        say(SAY_NOTICE, "nothing was changed");
        say_advice(
            SAY_HINT,
            advice_here("rmctl cluster follow --rewind --confirm=%s", shell_word(result_text(result, "confirm")).text),
            "to confirm, run");
    } else if (!result_true(result, "follows")) {
        say(SAY_INFO, "the source can be followed; nothing was changed");
    } else if (cli->options.rewind && result_number(result, "rewinding_nodes", 0) > 0) {
        say(SAY_WARNING,
            "the rewinds have not ended yet, and continue in the background: \"rmctl status\" shows their result");
    } else if (result_number(result, "waiting_nodes", 0) > 0) {
        say(SAY_WARNING, "the source is set, but not all nodes follow it yet: \"rmctl status\" says why");
    } else {
        say(SAY_NOTICE, "the cluster follows the source");
    }
    return 0;
}

int run_cluster_demote(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = standby_cluster_ask(cli, "cluster_demote", standby_cluster_name_source(&cli->options), &result, err);

    if (failed)
        return failed;
    const char *checkpoint = result_text(result, "shutdown_checkpoint");
    if (!checkpoint[0]) {
        say(SAY_INFO, "the cluster can be demoted; nothing was changed");
        return 0;
    }
    say(SAY_NOTICE, "this is now a standby cluster. Its primary has stopped with the shutdown checkpoint %s",
        checkpoint);
    if (result_true(result, "source_writable")) {
        say_advice(SAY_HINT, advice_anywhere("rmctl status"),
                   "to see whether the nodes need a rewind or a new copy, run");
        return 0;
    }
    cli->options.no_wait = true; /* no client can write until the next command, so the restart is not awaited */
    say_advice(SAY_HINT,
               advice_on("the other cluster", "rmctl cluster promote --source-end %s", shell_word(checkpoint).text),
               "to complete a planned switch, run");
    return 0;
}

static void standby_cluster_tell_promoted(const json_t *result, const char *node, bool forced)
{
    say(SAY_NOTICE, "the cluster accepts writes on node \"%s\", on timeline %" PRId64, node,
        result_number(result, "timeline", 0));
    if (forced)
        say(SAY_HINT, "the old side accepts writes when it returns. Unless this is a drill, remove its hosts from "
                      "every connection string, pooler and load balancer before they boot");
    say(SAY_HINT, "take a base backup, into an archive that belongs to this cluster alone");
    if (result_text(result, "slot_prefix")[0])
        say(SAY_HINT,
            "this cluster's slots keep WAL at the old source, and may hold back VACUUM there. Unless that is a raftmgr "
            "cluster that follows this one, run on each of its servers:\n    " SOURCE_DROP_SQL ";",
            result_text(result, "slot_prefix"));
}

/* Also counts the standbys that can confirm a commit, because status reports waiting commits only after a delay. */
static bool standby_cluster_is_writable(const struct status *status, void *ctx)
{
    int64_t confirming = 0;

    (void)ctx;
    EACH (member, status->members)
        confirming += member->synchronous && member->upstream_sends;
    return status->writable && (status->requirements.count == 0 || confirming >= status->requirements.at[0].k);
}

/* Checks the result as a client sees it, because with durability = strict a commit also needs a standby. */
static void standby_cluster_check_commits(const struct cli *cli, int64_t begun_us)
{
    const int32_t left_s = cli->options.timeout_s - (int32_t)((clock_boot_us() - begun_us) / 1000000) - 1;
    const bool is_short = cli->options.given[OPTION_TIMEOUT] && left_s < FIRST_COMMIT_S;

    if (!await_status(cli, is_short ? left_s : FIRST_COMMIT_S, standby_cluster_is_writable, NULL))
        say(SAY_WARNING, "the node is promoted, but commits may still wait: \"rmctl status\" says why");
}

int run_cluster_promote(struct cli *cli, struct err *err)
{
    const int64_t begun_us = clock_boot_us();
    const struct options *options = &cli->options;
    json_auto_t *result = NULL;
    json_t *arguments =
        json_pack("{s:s*, s:s*, s:s*, s:b, s:b}", "source_end", options->source_end, "node_name", options->node,
                  "confirm", options->code, "force", options->force, "dry_run", options->dry_run);
    int failed = standby_cluster_ask(cli, "cluster_promote", arguments, &result, err);

    if (failed)
        return failed;
    const char *node = result_text(json_object_get(result, "node"), "node_name");
    if (result_true(result, "promoted")) {
        standby_cluster_tell_promoted(result, node, !options->source_end);
        standby_cluster_check_commits(cli, begun_us);
    } else if (result_has(result, "confirm")) {
        say(SAY_NOTICE, "nothing was changed");
        say_advice(SAY_HINT,
                   advice_here("rmctl cluster promote%s%s%s --confirm=%s", options->node ? " --node " : "",
                               options->node ? shell_word(options->node).text : "", options->force ? " --force" : "",
                               shell_word(result_text(result, "confirm")).text),
                   "to confirm, run");
    } else {
        say(SAY_INFO, "node \"%s\" would be promoted, and nothing would be lost", node);
    }
    return 0;
}
