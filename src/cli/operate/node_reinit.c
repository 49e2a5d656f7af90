/*
 * node_reinit.c - rmctl node reinit and node cleanup.
 *
 * Each puts an order into the log, and then only watches the status. So it may be ended and run again at any time.
 */
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/shell.h"
#include "cli/await.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/clone/old_data.h"
#include "pg/files/data_directory.h"

#define FOLLOW_S (30 * 86400)
#define SILENT_MAX_US INT64_C(60000000) /* of the daemon of this host */
#define FIGURES_EVERY_US INT64_C(5000000)

struct order_watch {
    char name[NAME_SIZE];
    int64_t node_id;
    int64_t number; /* of the order; 0: none was given */
    bool ended;
    char error[ERR_TEXT_MAX];   /* why it has failed */
    char shown[ERR_TEXT_MAX];   /* the progress that was printed last, */
    int64_t shown_us;           /* and when */
    char problem[ERR_TEXT_MAX]; /* the node's failed action that was printed last */
    int64_t answered_us;
};

static void order_show(struct order_watch *watch, const struct status *status, const struct status_member *row)
{
    EACH (copy, status->copies) {
        bool only_figures =
            strncmp(copy->text, watch->shown, strcspn(copy->text, "0123456789")) == 0 && copy->total_bytes;
        if (strcmp(copy->to, watch->name) != 0 || strcmp(copy->text, watch->shown) == 0 ||
            (only_figures && watch->answered_us - watch->shown_us < FIGURES_EVERY_US))
            continue;
        (void)text_copy(watch->shown, sizeof watch->shown, copy->text);
        watch->shown_us = watch->answered_us;
        say(SAY_INFO, "%s: %s", watch->name, copy->text);
    }
    EACH (problem, row->problems) {
        if (status_name_problem(status, row->node_id, *problem) != PROBLEM_CLONE_FAILED ||
            strcmp(*problem, watch->problem) == 0)
            continue;
        (void)text_copy(watch->problem, sizeof watch->problem, *problem);
        say(SAY_WARNING, "%s", *problem);
        say(SAY_HINT, "raftmgrd tries again, until \"rmctl node reinit %s --cancel\"", shell_word(watch->name).text);
    }
}

static bool order_has_ended(const struct status *status, void *ctx)
{
    struct order_watch *watch = ctx;
    const struct status_member *row = status_member_by_id(status, watch->node_id);

    /* A daemon that has just started knows only a part of the log. */
    if (!status->given || !status->node.hello_applied)
        return clock_boot_us() - watch->answered_us > SILENT_MAX_US;
    watch->answered_us = clock_boot_us();
    watch->ended = row->order.number != watch->number || !row->order.is_open;
    if (row->order.number != watch->number)
        (void)text_copy(watch->error, sizeof watch->error, "it has received another request, or has left the cluster");
    else if (watch->ended)
        (void)text_copy(watch->error, sizeof watch->error, row->order.error);
    else
        order_show(watch, status, row);
    return watch->ended;
}

/* If the order has failed because it would lose data, the daemon names the command that confirms that. */
static int order_explain(struct cli *cli, const char *request, json_t *arguments, const struct order_watch *watch,
                         struct err *err)
{
    json_auto_t *result = NULL;

    if (json_object_set_new(arguments, "recall", json_true()) == 0 &&
        control_command(cli, request, json_incref(arguments), CONTROL_WAIT_MS, &result, err) == -ERR_REFUSED)
        return -ERR_REFUSED;
    cli->hint[0] = '\0';
    return err_set(err, ERR_REFUSED, "node \"%s\": %s", watch->name, watch->error);
}

/* Gives the order, and waits for its end. Takes ownership of the arguments. */
static int order_give(struct cli *cli, const char *request, json_t *arguments, struct order_watch *watch,
                      struct err *err)
{
    const struct options *options = &cli->options;
    json_auto_t *result = NULL;

    if (!arguments || (options->code && json_object_set_new(arguments, "confirm", json_string(options->code)) < 0))
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    json_auto_t *repeated = json_deep_copy(arguments);
    int failed = control_command(cli, request, arguments, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    watch->number = result_number(result, "order", 0);
    watch->node_id = result_number(json_object_get(result, "node"), "node_id", 0);
    (void)text_copy(watch->name, sizeof watch->name, result_text(json_object_get(result, "node"), "node_name"));
    if (watch->number == 0 || options->cancel || (options->no_wait && !options->dry_run))
        return 0;
    watch->answered_us = clock_boot_us();
    (void)await_status(cli, options->dry_run || options->given[OPTION_TIMEOUT] ? options->timeout_s : FOLLOW_S,
                       order_has_ended, watch);
    if (watch->ended)
        return watch->error[0] ? order_explain(cli, request, repeated, watch, err) : 0;
    (void)text_copy(cli->hint, sizeof cli->hint,
                    "it continues: \"rmctl status\" shows the progress, and so does the same command");
    return err_set(err, ERR_TIMEOUT, "node \"%s\" is not ready yet%s%s", watch->name, watch->shown[0] ? ": " : "",
                   watch->shown);
}

int run_node_reinit(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    struct order_watch watch = { 0 };
    int failed = order_give(cli, "node_reinit",
                            json_pack("{s:s, s:b, s:b, s:b, s:b, s:b, s:b}", "node_name", options->arguments[0],
                                      "dry_run", options->dry_run, "force", options->force, "cancel", options->cancel,
                                      "discard", options->discard, "set_aside_foreign", options->set_aside_foreign,
                                      "forget_mounts", options->forget_mounts),
                            &watch, err);

    if (failed)
        return failed;
    if (options->dry_run)
        say(SAY_INFO, "nothing was changed%s",
            watch.ended ? ", and all checks have passed"
                        : ". The node is busy, so its free disk space was not checked");
    else if (options->cancel)
        say(SAY_NOTICE,
            "the request is canceled. Node \"%s\" returns to its old data, unless that was discarded or the copy is "
            "complete",
            watch.name);
    else if (options->no_wait)
        say(SAY_NOTICE, "node \"%s\" is being rebuilt: \"rmctl status\" shows the progress", watch.name);
    else
        say(SAY_NOTICE, "node \"%s\" was rebuilt, and is streaming", watch.name);
    return 0;
}

static void cleanup_tell(const char *path)
{
    say(SAY_INFO, "removing '%s'", path);
}

/* Needs no daemon: that may be out of the cluster because its disk is full. */
static int cleanup_here(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    const unsigned long code = options->code ? strtoul(options->code, NULL, 16) : 0;
    struct giving_up step = { .accepted = code < LOSS_ANY ? (uint32_t)code : 0 };
    struct pg_config config = { 0 };
    struct old_data old;

    pg_config_take(&config, &cli->settings);
    data_directory_follow_links(config.data_directory);
    if (!options->dry_run) {
        int failed = old_data_remove(&config, options->all, &step, cleanup_tell, err);
        if (step.loss.code == 0)
            return failed;
        return err_advise(err, ERR_REFUSED,
                          advice_here("rmctl node cleanup --force%s --confirm=%s", options->all ? " --all" : "",
                                      shell_word(data_loss_code_text(step.loss.code).text).text),
                          "its old data %s. If you do not need that data, run", step.loss.text);
    }
    old_data_find(&config, options->all, &old);
    int failed = old_data_check_unused(&old, err);
    for (unsigned i = 0; i < old.count && !failed; i++)
        say(SAY_INFO, "would remove '%s'", old.paths[i]);
    if (!failed && old_data_check_copies(&config, &old, &step, NULL) == -ERR_REFUSED)
        say(SAY_WARNING, "its old data %s, so this needs --confirm=%s", step.loss.text,
            data_loss_code_text(step.loss.code).text);
    return failed;
}

int run_node_cleanup(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    struct order_watch watch = { 0 };
    int failed = cli_load_settings(cli, err);
    const char *node = options->argument_count > 0 ? options->arguments[0] : cli->settings.node_name;

    if (failed)
        return failed;
    if (options->argument_count == 0 && (options->force || options->dry_run) && cli->settings.node_kind == NODE_DATA) {
        failed = rights_check_owner(cli->settings.state_directory, err);
        return failed ? failed : cleanup_here(cli, err);
    }
    failed = order_give(cli, "node_cleanup",
                        json_pack("{s:s, s:b, s:b, s:b}", "node_name", node, "dry_run", options->dry_run, "force",
                                  options->force, "all", options->all),
                        &watch, err);
    if (!failed && options->dry_run)
        say(SAY_INFO, "nothing was changed. \"rmctl node cleanup --dry-run\" on node \"%s\" lists the directories",
            watch.name);
    else if (!failed)
        say(SAY_NOTICE, "node \"%s\" has no old data any more", watch.name);
    return failed;
}
