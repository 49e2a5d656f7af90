/* restart.c - rmctl restart: one node, or all of them one after the other, as core/operate/rolling.h decides. */
#include "base/shell.h"
#include "base/text.h"
#include "base/text_list.h"
#include "cli/await.h"
#include "cli/control.h"
#include "cli/losses.h"
#include "cli/operate/interrupted.h"
#include "cli/operate/schedule.h"
#include "cli/say.h"
#include "core/operate/rolling.h"
#include "core/words/units.h"

/* The server runs again, but a script must not go on as if nothing else had happened. */
static int restart_check_result(struct cli *cli, json_t *result, struct err *err)
{
    const char *primary = result_text(json_object_get(result, "primary"), "node_name");

    if (result_true(result, "failover") || result_true(result, "moved")) {
        (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl why\" says what has happened");
        return err_set(err, ERR_COMMAND, "the restart has ended in a %s: node \"%s\" is the primary now",
                       result_true(result, "failover") ? "failover" : "change of the primary",
                       primary[0] ? primary : "?");
    }
    if (result_true(result, "crashed") && strcmp(result_text(result, "role"), "primary") == 0)
        return err_set(err, ERR_COMMAND,
                       "the primary runs again, but has recovered as from a crash: its unlogged tables are empty");
    return 0;
}

/* node_name "": this node. */
static int restart_node(struct cli *cli, const char *node_name, struct err *err)
{
    json_auto_t *result = NULL;
    json_t *arguments = json_pack("{s:s, s:b, s:i}", "node_name", node_name, "dry_run", cli->options.dry_run,
                                  "timeout_ms", cli->options.timeout_s * 1000);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed =
        control_command(cli, "restart", arguments, cli->options.timeout_s * 1000 + CONTROL_WAIT_EXTRA_MS, &result, err);
    if (failed)
        return failed;
    const char *name = result_text(json_object_get(result, "node"), "node_name");
    if (cli->options.dry_run)
        say(SAY_INFO, "PostgreSQL on node \"%s\" can be restarted; it is a %s", name, result_text(result, "role"));
    else
        say(SAY_NOTICE, "PostgreSQL on node \"%s\" was restarted, and was unavailable for %s", name,
            duration_text(result_number(result, "outage_ms", 0)).text);
    failed = restart_check_result(cli, result, err);
    return failed;
}

#define RESTART_PARAMETERS_S 20 /* a node that has not taken a change by then is held up by something else */
#define RESTART_SETTLE_S 5      /* a changed parameter shows on all nodes within this time */

static bool restart_strands_slot(const struct status *status)
{
    const char *next = "";

    EACH (candidate, status->candidates)
        if (candidate->rank == 1)
            next = status_member_by_id(status, candidate->node_id)->node_name;
    EACH (slot, status->logical_slots)
        EACH (name, slot->missing_on)
            if (strcmp(*name, next) == 0)
                return true;
    return false;
}

static struct rolling_view restart_view(const struct status *status)
{
    struct rolling_view view = { .primary = (int32_t)status->primary.node_id,
                                 .follows = status->source.given,
                                 .strands_slot = restart_strands_slot(status),
                                 .survivable = status->survivable.one_more_failure };

    EACH (member, status->members) {
        enum restart_need need = member->has_restart ? RESTART_NEEDED : RESTART_NOT_NEEDED;
        /* Until its delay has passed, such a node has no server of the cluster. Its new one gets the present settings.
         */
        const bool awaits_change = member->has_old_version && member->apply_delay_ms != 0;
        if (!member->is_data || awaits_change || view.count == MEMBERS_MAX)
            continue;
        view.nodes[view.count++] = (struct rolling_node){
            .node_id = (int32_t)member->node_id,
            .need = member->restarts_in_place ? RESTART_IN_PLACE : need,
            .answering = member->answering,
            .streaming = member->streaming,
            .attached = member->upstream_sends,
            .broken = member->cannot_load,
            .delayed = member->apply_delay_ms != 0,
            .replay_paused = member->replay_paused,
            .end = member->lsn_value,
            .replayed = member->replayed_lsn_value,
        };
    }
    return view;
}

/* ctx gets the name of a node that has not taken the present parameters yet, or "". */
static bool restart_all_have_parameters(const struct status *status, void *ctx)
{
    char *late = ctx;

    late[0] = '\0';
    EACH (member, status->members)
        if (member->loads_parameters)
            (void)text_copy(late, NAME_SIZE, member->node_name);
    return !late[0];
}

/* A node that restarts before it has taken the present parameters starts with the old ones again. */
static void restart_await_parameters(const struct cli *cli, char ret_late[NAME_SIZE])
{
    (void)await_status(cli,
                       cli->options.timeout_s < RESTART_PARAMETERS_S ? cli->options.timeout_s : RESTART_PARAMETERS_S,
                       restart_all_have_parameters, ret_late);
}

/* The primary reports that a value differs a moment before it reports which kind of restart that needs. */
static bool restart_primary_has_told(const struct status *status, void *ctx)
{
    bool *lowered = ctx;
    bool told = true;

    *lowered = false;
    EACH (member, status->members) {
        if (member->node_id != status->primary.node_id)
            continue;
        *lowered = member->restarts_in_place;
        told = !member->loads_parameters && (!member->has_other_parameters || member->has_restart);
    }
    return told;
}

/* Returns whether a lowered value has shown only after the last node's turn, so that a switchover has kept the old one.
 */
static bool restart_has_kept_value(const struct cli *cli, const struct rolling *rolling)
{
    char late[NAME_SIZE];
    bool lowered = false;

    if (cli->options.dry_run || rolling->in_place || rolling->count == 0)
        return false;
    restart_await_parameters(cli, late);
    (void)await_status(cli, RESTART_SETTLE_S, restart_primary_has_told, &lowered);
    return lowered;
}

static bool restart_all_wait(const struct status *status, void *ctx)
{
    const struct rolling_view view = restart_view(status);
    bool lowered;

    return rolling_count_waiting(&view, ctx) && restart_primary_has_told(status, &lowered);
}

/* A change of a moment ago may not show on any node yet. */
static bool restart_pending_wait(const struct status *status, void *ctx)
{
    const uint32_t *waiting = ctx;

    return restart_all_wait(status, ctx) && *waiting > 0;
}

/* The state of the command between two restarts. */
struct interval {
    struct rolling rolling;
    const struct status *first; /* of this pass: it has the names */
    const char *again;          /* why the restarts have to begin again in another order; NULL: they do not */
    bool moved;                 /* the primary has changed, and not by this command */
    enum rolling_step step;     /* the last decision, */
    bool next_streams;          /* and whether the next node streamed then */
    bool without_slots;         /* the copy of a logical slot has taken too long, and is not waited for */
    char late[NAME_SIZE];       /* a node that lacked the present parameters at the beginning; "": none did */
};

static const char *interval_name(const struct interval *interval, int32_t node_id)
{
    return status_member_by_id(interval->first, node_id)->node_name;
}

static bool interval_is_over(const struct status *status, void *ctx)
{
    struct interval *interval = ctx;
    struct rolling_view view = restart_view(status);

    view.survivable = view.survivable || (interval->without_slots && status->survivable.awaits_slot);
    enum rolling_step step = rolling_decide(&interval->rolling, &view);
    interval->step = step;
    interval->next_streams = status_member_by_id(status, interval->rolling.order[interval->rolling.next])->streaming;
    interval->moved = interval->moved || step == ROLLING_AGAIN_MOVED;
    if (step == ROLLING_AGAIN_MOVED)
        interval->again = "another node has become primary";
    else if (step == ROLLING_AGAIN_LOWERED)
        interval->again = "the primary has to restart before the standbys";
    return !rolling_waits(step);
}

/* Returns the error for a wait that has taken too long. */
static int restart_explain_wait(struct cli *cli, const struct interval *interval, struct err *err)
{
    const struct rolling *rolling = &interval->rolling;
    const char *next = interval_name(interval, rolling->order[rolling->next]);
    const bool replays = interval->step == ROLLING_WAIT_NEXT && interval->next_streams;
    char why[TEXT_SIZE] = "the cluster would not survive one more failure";

    if (replays)
        (void)text_print(why, sizeof why, "node \"%s\" has not replayed the primary's WAL", next);
    else if (interval->step == ROLLING_WAIT_NEXT)
        (void)text_print(why, sizeof why, "node \"%s\" does not stream from the primary", next);
    else if (interval->step == ROLLING_WAIT_FORMER)
        (void)text_print(why, sizeof why, "node \"%s\" does not stream again after its restart",
                         interval_name(interval, rolling->restarted));
    else if (interval->step == ROLLING_WAIT_PRIMARY)
        (void)text_copy(why, sizeof why, "no primary is known");
    (void)text_copy(cli->hint, sizeof cli->hint,
                    replays ? "a query on that standby can hold replay up for max_standby_streaming_delay. End it, or "
                              "try again with a longer --timeout"
                            : "\"rmctl status\" says why");
    return err_set(err, ERR_TIMEOUT, "the other nodes are not restarted: %s", why);
}

/* The caller restarts nothing more if interval->again is set then. */
static int restart_await(struct cli *cli, struct interval *interval, struct err *err)
{
    if (cli->options.dry_run || await_status(cli, cli->options.timeout_s, interval_is_over, interval))
        return 0;
    interval->without_slots = true; /* no slot is lost by that, because the primary then restarts in place */
    if (await_status(cli, 0, interval_is_over, interval))
        return 0;
    return restart_explain_wait(cli, interval, err);
}

static void restart_tell_omitted(const struct cli *cli, const struct interval *interval)
{
    for (uint32_t i = 0; i < interval->rolling.omitted_count; i++) {
        const char *name = interval_name(interval, interval->rolling.omitted[i].node_id);
        if (interval->rolling.omitted[i].why == ROLLING_SILENT)
            say(SAY_WARNING, "PostgreSQL on node \"%s\" does not answer, and is left out", name);
        else if (!cli->options.pending)
            say(SAY_INFO, "node \"%s\" does not wait for a restart, and is left out: --force restarts it too", name);
    }
    if (cli->options.pending && interval->rolling.count == 0 && !interval->moved)
        say(SAY_NOTICE, "no node waits for a restart");
}

/* Says which nodes are left if the command ends early. begun: raftmgrd restarts the first of them, whatever happens. */
static void restart_note_rest(const struct interval *interval, bool begun)
{
    const struct rolling *rolling = &interval->rolling;
    char names[HINT_SIZE] = "";

    for (size_t i = rolling->next + begun; i < rolling->count; i++)
        text_list_add(names, sizeof names, "\"%s\"", interval_name(interval, rolling->order[i]));
    if (names[0] && !rolling->every)
        interrupted_advise(advice_anywhere("rmctl restart --pending"), "not restarted: %s. To continue, run", names);
    else
        interrupted_say(names[0] ? "not restarted: %s. \"rmctl restart NODE\" restarts one of them" : NULL, names);
}

/* Asks only when the primary's turn has come, because the answer takes a search for unlogged tables. */
static int restart_weigh_switchover(struct cli *cli, struct rolling *rolling, struct err *err)
{
    json_auto_t *result = NULL;

    if (rolling_way(rolling) != ROLLING_SWITCHOVER)
        return 0;
    int failed = losses_ask(cli, &result, err);
    rolling->loses = !failed && result_text(result, "losses")[0];
    if (rolling->loses)
        say(SAY_NOTICE, "the primary restarts in place, because a switchover would %s", result_text(result, "text"));
    return failed;
}

static int restart_next(struct cli *cli, struct interval *interval, struct err *err)
{
    const char *node_name = interval_name(interval, interval->rolling.order[interval->rolling.next]);

    if (interval->rolling.strands_slot && interval->rolling.order[interval->rolling.next] == interval->rolling.primary)
        say(SAY_NOTICE, "the primary restarts in place, because a switchover would leave a failover slot behind");
    int failed = restart_weigh_switchover(cli, &interval->rolling, err);
    if (failed)
        return failed;
    if (rolling_way(&interval->rolling) == ROLLING_RESTART)
        return restart_node(cli, node_name, err);
    cli->options.to = NULL;
    failed = run_switchover(cli, err);
    if (failed)
        cli_advise(cli, advice_anywhere("rmctl restart %s", shell_word(node_name).text),
                   "to restart the primary without a switchover, run");
    return failed;
}

static int restart_in_order(struct cli *cli, const struct status *status, struct interval *interval, struct err *err)
{
    const struct rolling_view view = restart_view(status);
    struct rolling *rolling = &interval->rolling;

    interval->first = status;
    interval->again = NULL;
    rolling_begin(rolling, &view);
    restart_tell_omitted(cli, interval);
    for (; rolling->next < rolling->count; rolling_advance(rolling)) {
        restart_note_rest(interval, false);
        int failed = restart_await(cli, interval, err);
        if (failed || interval->again)
            return failed;
        restart_note_rest(interval, true);
        failed = restart_next(cli, interval, err);
        if (failed) {
            restart_note_rest(interval, false);
            return failed;
        }
    }
    if (restart_has_kept_value(cli, rolling))
        interval->again = "the primary has to restart before the standbys";
    return 0;
}

static int restart_check_end(struct cli *cli, const struct interval *interval, struct err *err)
{
    for (uint32_t i = 0; i < interval->rolling.omitted_count; i++) {
        if (interval->rolling.omitted[i].why != ROLLING_SILENT)
            continue;
        const char *name = interval_name(interval, interval->rolling.omitted[i].node_id);
        (void)text_print(cli->hint, sizeof cli->hint,
                         "when it is back, \"rmctl status\" says whether it needs a restart");
        return err_set(err, ERR_NODE_STATUS, "PostgreSQL on node \"%s\" %s: it does not answer", name,
                       cli->options.dry_run ? "would not be restarted" : "was not restarted");
    }
    if (interval->late[0] && !cli->options.dry_run) {
        (void)text_copy(cli->hint, sizeof cli->hint, "repeat this command");
        return err_set(err, ERR_NODE_STATUS, "node \"%s\" had not taken the present parameters when the restarts began",
                       interval->late);
    }
    if (!interval->moved)
        return 0;
    (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl why\" says what has happened");
    return err_set(err, ERR_COMMAND,
                   "all nodes are restarted, but a failover or another command has changed the primary");
}

static int restart_all(struct cli *cli, struct err *err)
{
    struct interval interval = { 0 };
    uint32_t waiting = 0;
    int loaded = cli_load_settings(cli, err);

    if (loaded)
        return loaded;
    restart_await_parameters(cli, interval.late);
    if (!cli->options.force)
        (void)await_status(cli, RESTART_SETTLE_S, cli->options.pending ? restart_pending_wait : restart_all_wait,
                           &waiting);
    interval.rolling.every = waiting == 0 && !cli->options.pending;
    for (int i = 0; i < ROLLING_ATTEMPTS_MAX; i++) {
        AUTO(status) status = { 0 };
        if (interval.again)
            say(SAY_NOTICE, "the restarts begin again: %s", interval.again);
        int failed = status_command(cli, &status, err);
        if (!failed && i == 0)
            interval.rolling.survives = status.survivable.one_more_failure || status.survivable.awaits_slot;
        if (!failed)
            failed = restart_in_order(cli, &status, &interval, err);
        if (failed)
            interrupted_tell();
        if (failed || !interval.again)
            return failed ? failed : restart_check_end(cli, &interval, err);
    }
    (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl status\" reports the nodes that wait for a restart");
    return err_set(err, ERR_REFUSED, "not all nodes are restarted: %s", interval.again);
}

int run_restart(struct cli *cli, struct err *err)
{
    const char *node_name = cli->options.arguments[0];

    if (cli->options.pending && (node_name || cli->options.force || schedule_is_meant(&cli->options)))
        return err_set(err, ERR_USAGE, "--pending cannot be used with a node, --force, --at or --cancel");
    if (cli->options.pending)
        return restart_all(cli, err);
    if (cli->options.all && node_name)
        return err_set(err, ERR_USAGE, "--all restarts every node: leave the name out");
    if (!schedule_is_meant(&cli->options))
        return cli->options.all ? restart_all(cli, err) : restart_node(cli, node_name ? node_name : "", err);
    int failed = cli_load_settings(cli, err);
    if ((!node_name || !node_name[0]) && !cli->options.all && !cli->options.cancel)
        node_name = cli->settings.node_name;
    return failed ? failed : schedule_command(cli, "restart", node_name, run_restart, err);
}
