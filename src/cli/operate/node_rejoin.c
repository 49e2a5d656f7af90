/*
 * node_rejoin.c - rmctl node rejoin and standby follow: wait until this node streams from its upstream.
 *
 * raftmgrd connects, rewinds or clones the node by itself. The commands start it if needed, show what it does, and end
 * with repmgr's exit statuses. They change nothing else, so they may be ended and run again at any time.
 */
#include "base/text.h"
#include "cli/await.h"
#include "cli/say.h"

struct rejoin_wait {
    int64_t wanted;           /* the node that it should stream from; 0: any */
    bool primary;             /* this node is the primary */
    bool attached;            /* it streams */
    bool clones;              /* raftmgrd clones it by itself, if need be */
    bool hopeless;            /* it needs an operator, and no clone will begin */
    int64_t upstream;         /* from this node */
    char name[NAME_SIZE];     /* its name */
    char shown[ERR_TEXT_MAX]; /* what was printed last */
};

/* What the node does, or why it does not stream yet. */
static const char *rejoin_progress(const struct status *status, const struct status_member *row)
{
    if (!status->given)
        return "raftmgrd does not answer";
    if (!row->given)
        return status->waiting_for;
    return row->problems.count ? row->problems.at[0] : row->action;
}

static bool rejoin_is_done(const struct status *status, void *ctx)
{
    struct rejoin_wait *wait = ctx;
    const struct status_member *row = status_own_member(status);
    const char *progress = rejoin_progress(status, row);

    wait->primary = row->is_primary;
    wait->upstream = row->upstream;
    /* Both ends say so. */
    wait->attached = (row->streaming && row->upstream_sends) || row->source.following;
    (void)text_copy(wait->name, sizeof wait->name, status_member_by_id(status, wait->upstream)->node_name);
    if (wait->primary || (wait->attached && (wait->wanted == 0 || wait->wanted == wait->upstream)))
        return true;
    EACH (problem, row->problems) {
        const struct problem_row *named = problem_row(status_name_problem(status, row->node_id, *problem));
        wait->hopeless = !wait->clones && !row->order.is_open && !*row->action && named->course == COURSE_STRANDED;
        if (!wait->hopeless)
            continue;
        (void)text_copy(wait->shown, sizeof wait->shown, *problem);
        return true;
    }
    if (*progress && strncmp(progress, wait->shown, sizeof wait->shown - 1) != 0) {
        (void)text_copy(wait->shown, sizeof wait->shown, progress);
        say(SAY_INFO, "%s", progress);
    }
    return false;
}

/* Waits, and fails with the code if this node is the primary, or does not stream in time. */
static int rejoin_wait(struct cli *cli, int32_t wait_s, enum err_code code, struct rejoin_wait *ret_wait,
                       struct err *err)
{
    ret_wait->clones = cli->settings.rejoin == REJOIN_CLONE;
    bool over = await_status(cli, wait_s, rejoin_is_done, ret_wait);
    if (ret_wait->primary)
        return err_set(err, code == ERR_FOLLOW ? ERR_REFUSED : code, "this node is the primary");
    if (ret_wait->hopeless)
        return err_set(err, code, "this node does not rejoin by itself: %s", ret_wait->shown);
    control_expect_effect();
    if (over)
        return 0;
    (void)text_copy(cli->hint, sizeof cli->hint, "raftmgrd continues by itself: \"rmctl status\" shows the progress");
    return err_set(err, code, "this node does not stream after %d s%s%s", (int)wait_s, ret_wait->shown[0] ? ": " : "",
                   ret_wait->shown);
}

static int rejoin_check_node(struct cli *cli, struct err *err)
{
    int failed = cli_load_settings(cli, err);

    if (!failed && cli->settings.node_kind == NODE_WITNESS)
        return err_set(err, ERR_REFUSED, "a witness has no PostgreSQL");
    return failed;
}

/* -- standby follow ----------------------------------------------------------------------------------------------- */

/* Changes the upstream for good, if one was given. */
static int follow_set_upstream(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    json_auto_t *result = NULL;

    if (options->upstream_id == 0)
        return 0;
    json_t *arguments = json_pack("{s:s, s:s, s:s}", "node_name", cli->settings.node_name, "name", "upstream_node_id",
                                  "value", label_of("%d", (int)options->upstream_id).text);
    if (options->dry_run)
        (void)json_object_set_new(arguments, "dry_run", json_true());
    int failed = control_command(cli, "member_set", arguments, CONTROL_WAIT_MS, &result, err);
    return failed;
}

int run_standby_follow(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    int32_t wait_s = options->given[OPTION_WAIT] ? options->wait_s : options->timeout_s;
    struct rejoin_wait wait = { .wanted = options->dry_run ? 0 : options->upstream_id };

    int failed = rejoin_check_node(cli, err);
    if (!failed)
        failed = follow_set_upstream(cli, err);
    if (!failed)
        failed = rejoin_wait(cli, options->dry_run ? 0 : wait_s, ERR_FOLLOW, &wait, err);
    if (failed)
        return failed;
    if (options->dry_run) {
        say(SAY_INFO, "prerequisites for executing STANDBY FOLLOW are met");
        return 0;
    }
    say(SAY_NOTICE, "STANDBY FOLLOW successful");
    if (wait.upstream > 0) /* the source of a standby cluster is no node */
        say(SAY_DETAIL, "standby attached to upstream node \"%s\" (ID: %" PRId64 ")", wait.name, wait.upstream);
    return 0;
}

/* -- node rejoin -------------------------------------------------------------------------------------------------- */

/* repmgr keeps the files that --config-files names. raftmgrd always keeps those that it knows. */
static void rejoin_explain_files(const char *files)
{
    char name[PATH_SIZE];

    for (const char *at = files; at && *at; at += *at == ',') {
        size_t length = strcspn(at, ",");
        (void)snprintf(name, sizeof name, "%.*s", (int)length, at);
        at += length;
        size_t used = strlen(name);
        if (used > 5 && strcmp(name + used - 5, ".conf") == 0)
            say(SAY_INFO, "raftmgrd keeps \"%s\" when it rewinds or clones this node", name);
        else
            say(SAY_WARNING, "pg_rewind may replace \"%s\": raftmgrd keeps only *.conf and the files for TLS", name);
    }
}

static void rejoin_explain_rewind(const struct cli *cli)
{
    if (!cli->options.given[OPTION_FORCE_REWIND])
        return;
    if (cli->settings.rejoin == REJOIN_FOLLOW)
        say(SAY_WARNING, "pg_rewind stays forbidden: set rejoin = rewind in '%s', and restart raftmgrd",
            cli->config_path);
    else
        say(SAY_INFO, "--force-rewind is not needed: raftmgrd runs pg_rewind if it is necessary");
}

int run_node_rejoin(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    struct rejoin_wait wait = { 0 };

    int failed = rejoin_check_node(cli, err);
    if (failed)
        return failed;
    rejoin_explain_files(options->config_files);
    rejoin_explain_rewind(cli);
    bool answers = await_status(cli, 0, await_answers, NULL);
    if (!answers && (failed = run_daemon_start(cli, err)) != 0)
        return failed;
    if (answers && (options->dry_run || options->no_wait))
        (void)await_status(cli, 0, rejoin_is_done, &wait);
    if (wait.primary)
        return err_set(err, ERR_REJOIN, "this node is the primary");
    if (options->dry_run) {
        say(SAY_INFO, "prerequisites for executing NODE REJOIN are met");
        return 0;
    }
    if (options->no_wait) {
        say(SAY_NOTICE, "raftmgrd lets this node rejoin the cluster");
        return 0;
    }
    failed = rejoin_wait(cli, options->timeout_s, ERR_REJOIN, &wait, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "NODE REJOIN successful");
    if (wait.upstream > 0)
        say(SAY_DETAIL, "node %d is now attached to node %" PRId64, (int)cli->settings.node_id, wait.upstream);
    return 0;
}
