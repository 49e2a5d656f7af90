/*
 * restart.c - rmctl restart: one node, or all of them one after the other.
 *
 * A standby must never allow fewer connections than its primary, for example. So the standbys restart first, and the
 * primary last: another node takes its role over. A lowered value has to be in effect on the primary first.
 * If another node becomes primary meanwhile, or a lowered value shows late, the restarts begin again in the right
 * order.
 *
 * If nodes wait for a restart, only these are restarted. So the command goes on where an earlier one was interrupted.
 */
#include "cli/await.h"
#include "cli/control.h"
#include "cli/operate/interrupted.h"
#include "cli/say.h"
#include "core/types.h"
#include "core/units.h"

/* node_name "": this node. */
static int restart_node(struct cli *cli, const char *node_name, struct err *err)
{
    json_t *result = NULL;
    char outage[48];
    json_t *arguments = json_pack("{s:s, s:b, s:i}", "node_name", node_name, "dry_run", cli->options.dry_run,
                                  "timeout_ms", cli->options.timeout_s * 1000);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    int failed =
        control_command(cli, "restart", arguments, cli->options.timeout_s * 1000 + CONTROL_WAIT_EXTRA_MS, &result, err);
    if (failed)
        return failed;
    const char *name = result_text(json_object_get(result, "node"), "node_name");
    duration_text(result_number(result, "outage_ms", 0), outage, sizeof outage);
    if (cli->options.dry_run)
        say(SAY_INFO, "PostgreSQL on node \"%s\" can be restarted; it is a %s", name, result_text(result, "role"));
    else
        say(SAY_NOTICE, "PostgreSQL on node \"%s\" was restarted, and was away for %s", name, outage);
    if (result_true(result, "moved"))
        say(SAY_WARNING, "another node has become primary meanwhile");
    json_decref(result);
    return 0;
}

#define RESTART_SETTLE_S 5     /* a changed parameter shows on all nodes within this time */
#define RESTART_ATTEMPTS_MAX 4 /* one more would not help: something makes the primary fail again and again */

/* The state of the cluster between two restarts. */
struct interval {
    int64_t primary;                                    /* at the beginning of this attempt */
    bool every;                                         /* also nodes that do not wait for a restart */
    const struct status_member *order[MEMBERS_MAX + 1]; /* the nodes to restart */
    size_t count;
    bool in_place;     /* the primary restarts first */
    bool replaceable;  /* a standby can take its role over */
    const char *again; /* why the restarts have to begin again in another order; NULL: they do not */
    int64_t node_id;   /* the next one */
    int64_t restarted; /* the standby that was restarted before; 0: none */
    bool survives;     /* one more failure was survivable before the first restart */
    uint64_t position; /* of the primary's WAL at the beginning of the interval */
};

/* WAL tells a standby that its primary has a lower value now. Before that, it would start with the old one again. */
static bool interval_has_replayed(const struct status_member *member, const struct interval *interval)
{
    return member->apply_delay_ms != 0 || member->replay_paused || member->replayed_lsn_value.at >= interval->position;
}

/* Its upstream sends to it again, so that a switchover accepts it. A delayed standby is no target of a switchover. */
static bool interval_streams_again(const struct status *status, int64_t restarted)
{
    const struct status_member *member = status_member_by_id(status, restarted);
    bool attached = member->upstream_sends;

    return restarted == 0 || (member->streaming && (attached || member->apply_delay_ms != 0));
}

/* The standby that was restarted before streams again. If the loss of a host was no outage before the first restart, it
 * is none again: that standby is a synchronous one. */
static bool interval_is_over(const struct status *status, void *ctx)
{
    struct interval *interval = ctx;
    const struct status_member *member = status_member_by_id(status, interval->node_id);
    int64_t primary_id = status->primary.node_id;
    const struct status_member *primary = status_member_by_id(status, primary_id);
    bool survives = !interval->survives || status->survivable.one_more_failure;

    if (!primary->given)
        return false;
    if (primary_id != interval->primary)
        interval->again = "another node has become primary";
    else if (!interval->in_place && primary->restarts_in_place)
        interval->again = "the primary has to restart before the standbys";
    if (interval->again)
        return survives;
    if (interval->position == 0)
        interval->position = primary->lsn_value.at;
    return (member == primary || (member->streaming && interval_has_replayed(member, interval))) &&
           interval_streams_again(status, interval->restarted) && survives;
}

/* The caller restarts nothing more if interval->again is set then. */
static int restart_await(struct cli *cli, struct interval *interval, struct err *err)
{
    interval->position = 0;
    if (cli->options.dry_run || await_status(cli, cli->options.timeout_s, interval_is_over, interval))
        return 0;
    (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl status\" says why");
    return err_set(err, ERR_TIMEOUT,
                   interval->survives
                       ? "the other nodes are not restarted: the cluster would not survive one more failure"
                       : "the other nodes are not restarted: a standby does not stream from the primary");
}

/* -- which nodes, and in which order ------------------------------------------------------------------------------ */

static bool restart_is_data(const struct status_member *member)
{
    return member->is_data && member->answering;
}

/* Parameters that were changed a moment ago show on one node sooner than on another. A node that another restart has
 * stopped is back in a moment. */
static bool restart_all_wait(const struct status *status, void *ctx)
{
    size_t *waiting = ctx;
    size_t others = 0;
    size_t silent = 0;

    *waiting = 0;
    EACH (member, status->members) {
        if (restart_is_data(member))
            ++*(member->has_restart ? waiting : &others);
        else
            silent += member->is_data;
    }
    return silent == 0 && (*waiting == 0 || others == 0);
}

/* Standbys that do not answer start with the present settings when they are back. All others wait for a restart as soon
 * as their primary has a lower value. */
static bool restart_wants(const struct interval *interval, const struct status_member *member)
{
    const char *name = member->node_name;

    if (!member->is_data)
        return false;
    if (!member->answering)
        say(SAY_WARNING, "PostgreSQL on node \"%s\" does not answer, and is left out", name);
    else if (!interval->every && !interval->in_place && !member->has_restart)
        say(SAY_INFO, "node \"%s\" does not wait for a restart, and is left out: --force restarts it too", name);
    else
        return true;
    return false;
}

static void restart_find_order(struct interval *interval, const struct status *status)
{
    const struct status_member *primary = status_member_by_id(status, interval->primary);

    interval->count = 0;
    /* A switchover would keep a value that was lowered: a standby has the value of its primary at least. */
    interval->in_place = primary->restarts_in_place;
    interval->replaceable = false;
    if (interval->in_place)
        interval->order[interval->count++] = primary;
    for (size_t i = 0; i < status->members.count && interval->count + 1 < ARRAY_LEN(interval->order); i++) {
        const struct status_member *member = &status->members.at[i];
        if (member == primary)
            continue;
        interval->replaceable = interval->replaceable || restart_is_data(member);
        if (restart_wants(interval, member))
            interval->order[interval->count++] = member;
    }
    if (!interval->in_place && restart_wants(interval, primary))
        interval->order[interval->count++] = primary;
}

/* -- one after the other ------------------------------------------------------------------------------------------ */

/* Says which nodes are left if the command ends early. begun: raftmgrd restarts the first of them, whatever happens. */
static void restart_note_rest(const struct interval *interval, size_t next, bool begun)
{
    char names[HINT_SIZE] = "";
    size_t used = 0;

    for (size_t i = next + begun; i < interval->count && used < sizeof names; i++)
        used += (size_t)snprintf(names + used, sizeof names - used, "%s\"%s\"", used ? ", " : "",
                                 interval->order[i]->node_name);
    interrupted_say(!names[0]         ? NULL
                    : interval->every ? "not restarted: %s. \"rmctl restart NODE\" restarts one of them"
                                      : "not restarted: %s. \"rmctl restart --all\" goes on with them",
                    names);
}

static int restart_next(struct cli *cli, const struct interval *interval, const char *node_name, struct err *err)
{
    if (interval->node_id != interval->primary || interval->in_place || !interval->replaceable)
        return restart_node(cli, node_name, err);
    cli->options.to = NULL;
    int failed = run_switchover(cli, err);
    if (failed)
        (void)snprintf(cli->hint, sizeof cli->hint, "\"rmctl restart %s\" restarts the primary without a switchover",
                       node_name);
    return failed;
}

static int restart_in_order(struct cli *cli, const struct status *status, struct interval *interval, struct err *err)
{
    int failed = 0;

    interval->primary = status->primary.node_id;
    interval->again = NULL;
    interval->restarted = 0;
    restart_find_order(interval, status);
    for (size_t i = 0; i < interval->count && !failed; i++) {
        interval->node_id = interval->order[i]->node_id;
        restart_note_rest(interval, i, false);
        failed = restart_await(cli, interval, err);
        if (failed || interval->again)
            break;
        restart_note_rest(interval, i, true);
        failed = restart_next(cli, interval, interval->order[i]->node_name, err);
        if (failed)
            restart_note_rest(interval, i, false);
        if (interval->node_id != interval->primary)
            interval->restarted = interval->node_id;
    }
    return failed;
}

static int restart_all(struct cli *cli, struct err *err)
{
    struct interval interval = { 0 };
    size_t waiting = 0;
    int loaded = cli_load_settings(cli, err);

    if (loaded)
        return loaded;
    if (!cli->options.force)
        (void)await_status(cli, RESTART_SETTLE_S, restart_all_wait, &waiting);
    interval.every = waiting == 0;
    for (int i = 0; i < RESTART_ATTEMPTS_MAX; i++) {
        AUTO(status) status = { 0 };
        if (interval.again)
            say(SAY_NOTICE, "the restarts begin again: %s", interval.again);
        int failed = status_command(cli, &status, err);
        if (!failed && i == 0)
            interval.survives = status.survivable.one_more_failure;
        if (!failed)
            failed = restart_in_order(cli, &status, &interval, err);
        if (failed)
            interrupted_tell();
        if (failed || !interval.again)
            return failed;
    }
    (void)text_copy(cli->hint, sizeof cli->hint, "\"rmctl status\" names the nodes that wait for a restart");
    return err_set(err, ERR_REFUSED, "not all nodes are restarted: %s", interval.again);
}

int run_restart(struct cli *cli, struct err *err)
{
    const char *node_name = cli->options.arguments[0];

    if (!cli->options.all)
        return restart_node(cli, node_name ? node_name : "", err);
    if (node_name)
        return err_set(err, ERR_USAGE, "--all restarts every node: leave the name out");
    return restart_all(cli, err);
}
