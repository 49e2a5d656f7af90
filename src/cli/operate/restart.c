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
    int64_t primary;                      /* at the beginning of this attempt */
    bool every;                           /* also nodes that do not wait for a restart */
    const json_t *order[MEMBERS_MAX + 1]; /* the nodes to restart */
    size_t count;
    bool in_place;     /* the primary restarts first */
    bool replaceable;  /* a standby can take its role over */
    const char *again; /* why the restarts have to begin again in another order; NULL: they do not */
    int64_t node_id;   /* the next one */
    int64_t restarted; /* the standby that was restarted before; 0: none */
    bool survives;     /* one more failure was survivable before the first restart */
    uint64_t position; /* of the primary's WAL at the beginning of the interval */
};

static uint64_t restart_lsn(const json_t *member, const char *name)
{
    uint32_t high = 0;
    uint32_t low = 0;

    return sscanf(result_text(member, name), "%" SCNx32 "/%" SCNx32, &high, &low) == 2 ? (uint64_t)high << 32 | low : 0;
}

/* WAL tells a standby that its primary has a lower value now. Before that, it would start with the old one again. */
static bool interval_has_replayed(const json_t *member, const struct interval *interval)
{
    return result_number(member, "apply_delay_ms", 0) != 0 || result_true(member, "replay_paused") ||
           restart_lsn(member, "replayed_lsn") >= interval->position;
}

/* Its upstream sends to it again, so that a switchover accepts it. A delayed standby is no target of a switchover. */
static bool interval_streams_again(const json_t *status, int64_t restarted)
{
    const json_t *member = result_member(status, restarted);
    bool attached = strcmp(result_text(member, "attached"), "streaming") == 0;

    return restarted == 0 ||
           (result_true(member, "streaming") && (attached || result_number(member, "apply_delay_ms", 0) != 0));
}

/* A switchover would keep a value that was lowered: a standby has the value of its primary at least. */
static bool restart_is_in_place(const json_t *primary)
{
    return strcmp(result_text(primary, "restart"), "in place") == 0;
}

/* The standby that was restarted before streams again. If the loss of a host was no outage before the first restart, it
 * is none again: that standby is a synchronous one. */
static bool interval_is_over(const json_t *status, void *ctx)
{
    struct interval *interval = ctx;
    const json_t *member = result_member(status, interval->node_id);
    int64_t primary_id = result_number(json_object_get(status, "primary"), "node_id", 0);
    const json_t *primary = result_member(status, primary_id);
    bool survives = !interval->survives || result_true(json_object_get(status, "survivable"), "one_more_failure");

    if (!primary)
        return false;
    if (primary_id != interval->primary)
        interval->again = "another node has become primary";
    else if (!interval->in_place && restart_is_in_place(primary))
        interval->again = "the primary has to restart before the standbys";
    if (interval->again)
        return survives;
    if (interval->position == 0)
        interval->position = restart_lsn(primary, "lsn");
    return (member == primary || (result_true(member, "streaming") && interval_has_replayed(member, interval))) &&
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

static bool restart_is_data(const json_t *member)
{
    return strcmp(result_text(member, "kind"), "data") == 0 && result_true(member, "answering");
}

/* Parameters that were changed a moment ago show on one node sooner than on another. A node that another restart has
 * stopped is back in a moment. */
static bool restart_all_wait(const json_t *status, void *ctx)
{
    const json_t *members = json_object_get(status, "members");
    size_t *waiting = ctx;
    size_t others = 0;
    size_t silent = 0;

    *waiting = 0;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (restart_is_data(member))
            ++*(result_has(member, "restart") ? waiting : &others);
        else
            silent += strcmp(result_text(member, "kind"), "data") == 0;
    }
    return silent == 0 && (*waiting == 0 || others == 0);
}

/* Standbys that do not answer start with the present settings when they are back. All others wait for a restart as soon
 * as their primary has a lower value. */
static bool restart_wants(const struct interval *interval, const json_t *member)
{
    const char *name = result_text(member, "node_name");

    if (strcmp(result_text(member, "kind"), "data") != 0)
        return false;
    if (!result_true(member, "answering"))
        say(SAY_WARNING, "PostgreSQL on node \"%s\" does not answer, and is left out", name);
    else if (!interval->every && !interval->in_place && !result_has(member, "restart"))
        say(SAY_INFO, "node \"%s\" does not wait for a restart, and is left out: --force restarts it too", name);
    else
        return true;
    return false;
}

static void restart_find_order(struct interval *interval, const json_t *status)
{
    const json_t *members = json_object_get(status, "members");
    const json_t *primary = result_member(status, interval->primary);

    interval->count = 0;
    interval->in_place = restart_is_in_place(primary);
    interval->replaceable = false;
    if (interval->in_place)
        interval->order[interval->count++] = primary;
    for (size_t i = 0; i < json_array_size(members) && interval->count + 1 < ARRAY_LEN(interval->order); i++) {
        const json_t *member = json_array_get(members, i);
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
                                 result_text(interval->order[i], "node_name"));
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

static int restart_in_order(struct cli *cli, const json_t *status, struct interval *interval, struct err *err)
{
    int failed = 0;

    interval->primary = result_number(json_object_get(status, "primary"), "node_id", 0);
    interval->again = NULL;
    interval->restarted = 0;
    restart_find_order(interval, status);
    for (size_t i = 0; i < interval->count && !failed; i++) {
        interval->node_id = result_number(interval->order[i], "node_id", 0);
        restart_note_rest(interval, i, false);
        failed = restart_await(cli, interval, err);
        if (failed || interval->again)
            break;
        restart_note_rest(interval, i, true);
        failed = restart_next(cli, interval, result_text(interval->order[i], "node_name"), err);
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
        json_t *status = NULL;
        if (interval.again)
            say(SAY_NOTICE, "the restarts begin again: %s", interval.again);
        int failed = control_command(cli, "status", NULL, CONTROL_WAIT_MS, &status, err);
        if (!failed && i == 0)
            interval.survives = result_true(json_object_get(status, "survivable"), "one_more_failure");
        if (!failed)
            failed = restart_in_order(cli, status, &interval, err);
        json_decref(status);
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
