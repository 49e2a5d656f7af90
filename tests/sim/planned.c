/*
 * planned.c - see planned.h.
 *
 * The draws of this file have a random source of their own.
 */
#include "planned.h"

#include "core/assess/outlook.h"
#include "core/operate/conditions.h"
#include "member/sight.h"
#include "world.h"

#define STEP_US (20 * MS)
#define ROLL_TIMEOUT_US (20 * SEC) /* rmctl's --timeout */
#define BEGIN_US SEC               /* a command is committed by then, or it was lost */

void planned_draw(struct world *world)
{
    struct planned *planned = &world->planned;

    *planned = (struct planned){ .quiet = false };
    rand_seed(&planned->rand, world->seed * 0x9e3779b97f4a7c15U + 7);
    if (!profile_has(world, FAMILY_PLANNED, rand_below(&planned->rand, 2) != 0))
        return;
    planned->next_us = rand_between(&planned->rand, SEC, 10 * SEC);
    planned->quiet = !world->versions.mixed && profile_has(world, FAMILY_QUIET, rand_below(&planned->rand, 6) == 0);
    if (planned->quiet) {
        world->profile.every_us = 0;
        world->profile.speaks = false;
        /* With less, the commits under way decide whether one more failure is survivable, and so whether it waits. */
        if (world->profile.policy.maximum_lag_on_failover_bytes < UNDERWAY_BYTES)
            world->profile.policy.maximum_lag_on_failover_bytes = UNDERWAY_BYTES * 50;
        world->anew.lost_at_us = 0;
        world->misuse.acts = false;
    }
}

static bool planned_answers(const struct host *host)
{
    return host->daemon_up && !host_frozen(host) && host->world->now_us >= host->paused_until_us;
}

void planned_keep_stepping(struct world *world)
{
    if (!world->planned.stepping)
        agenda_put(&world->agenda, (struct moment){ .kind = AT_PLANNED, .at_us = world->now_us + STEP_US });
    world->planned.stepping = true;
}

/* -- switchover --------------------------------------------------------------------------------------------------- */

static bool planned_may_switch(const struct sight *sight, const struct member *to)
{
    struct conditions conditions;

    if (!to || to->node_id == sight->applied->primary.node_id)
        return false;
    conditions_check(sight, to, false, &conditions);
    return conditions.failed == 0;
}

static int32_t planned_find_target(const struct sight *sight)
{
    const struct cluster *cluster = sight->applied;
    uint32_t best = UINT32_MAX;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (sight->members->members[i].verdict == VERDICT_READY && planned_may_switch(sight, &cluster->members[i]) &&
            (best == UINT32_MAX || outlook_prefers(cluster, sight->members, i, best)))
            best = i;
    return best == UINT32_MAX ? 0 : cluster->members[best].node_id;
}

bool planned_switchover(struct host *through, int32_t to, int64_t timeout_ms)
{
    if (!planned_answers(through))
        return false;
    host_turn(through); /* requests make their steps after a turn */
    const struct sight sight = manager_sight(&through->manager, clock_of(through));
    const struct cluster *cluster = sight.applied;
    if (!sight.node->hello || !cluster_member(cluster, cluster->primary.node_id))
        return false;
    if (to == 0)
        to = planned_find_target(&sight);
    if (!planned_may_switch(&sight, cluster_member(cluster, to)))
        return false;
    struct command command = { .kind = COMMAND_SWITCHOVER,
                               .switchover = conditions_make_command(to, cluster->token, timeout_ms) };
    world_trace(through, "operator: switchover to n%d", to);
    return operator_submit(through, &command);
}

/* -- a host shuts down -------------------------------------------------------------------------------------------- */

bool planned_shut_down(struct host *host)
{
    struct world *world = host->world;
    struct leaving *leaving = &world->planned.leaving[host->index];

    if (!host->data || !planned_answers(host) || leaving->step != DEPARTURE_NONE)
        return false;
    world_trace(host, "operator: shuts the host down");
    check_disturbed(world);
    *leaving = (struct leaving){ .step = DEPARTURE_LISTEN, .since_us = world->now_us, .life = host->life };
    planned_keep_stepping(world);
    return true;
}

/* Whether the request for a switchover is still open. */
static bool planned_hands_over(struct host *host, struct leaving *leaving, const struct sight *sight)
{
    int64_t now_us = host->world->now_us;

    if (now_us - leaving->since_us > SHUTDOWN_SWITCHOVER_MS * MS)
        return false;
    if (leaving->asked_us != 0)
        return now_us - leaving->asked_us < BEGIN_US || sight->applied->operation.kind != OPERATION_NONE;
    if (conditions_await_leader(sight))
        return true;
    leaving->asked_us = now_us;
    return planned_switchover(host, 0, SHUTDOWN_SWITCHOVER_MS);
}

static void planned_leave(struct host *host, struct leaving *leaving)
{
    struct world *world = host->world;

    while (planned_answers(host) && leaving->step != DEPARTURE_DONE) {
        if (leaving->step == DEPARTURE_STOP && !host->manager.node.host_stops) {
            manager_host_stops(&host->manager);
            host_turn(host);
        }
        const struct sight sight = manager_sight(&host->manager, clock_of(host));
        if (shutdown_waits(&sight, leaving->step, world->now_us - leaving->since_us) &&
            (leaving->step != DEPARTURE_HAND_OVER || planned_hands_over(host, leaving, &sight)))
            break;
        leaving->step = (enum departure_step)(leaving->step + 1);
        leaving->since_us = world->now_us;
    }
    /* The repairs end a shutdown that hangs. */
    if (leaving->step != DEPARTURE_DONE && !world->healed)
        return;
    leaving->step = DEPARTURE_NONE;
    host_power_off(host);
    if (world->story)
        return;
    int64_t off_us = rand_between(&world->planned.rand, 300 * MS, 6 * SEC);
    world_put(host, AT_POWER, world->now_us + off_us < world->heal_us ? off_us : world->heal_us - world->now_us, 0, 0);
}

/* -- rmctl restart --all ------------------------------------------------------------------------------------------ */

static bool planned_is_attached(const struct sight *sight, const struct report *report)
{
    const struct report *above = sight_recent(sight, cluster_member(sight->cluster, report->upstream));

    for (uint32_t i = 0; above && i < above->walsender_count; i++)
        if (above->walsenders[i].node_id == report->node_id)
            return above->walsenders[i].streaming;
    return false;
}

/* What rmctl reads from the status. */
static struct rolling_view planned_view(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    char why[OUTLOOK_WHY_SIZE];
    struct rolling_view view = { .primary = cluster->primary.node_id,
                                 .survivable = outlook_survives_one_more(cluster, sight->members, why) };

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = sight_recent(sight, member);
        if (member->kind != NODE_DATA)
            continue;
        struct rolling_node *node = &view.nodes[view.count++];
        *node = (struct rolling_node){ .node_id = member->node_id, .delayed = member->replication.apply_delay_ms != 0 };
        if (!report)
            continue;
        node->need = report->restart_need;
        node->answering = report->pg_answering;
        node->streaming = report_receives(report);
        node->attached = planned_is_attached(sight, report);
        node->end = report->end;
        node->replayed = report->replayed;
    }
    return view;
}

bool planned_restart_all(struct host *through)
{
    struct world *world = through->world;
    struct roll *roll = &world->planned.roll;

    if (roll->through || !planned_answers(through) || !through->manager.node.hello)
        return false;
    world_trace(through, "operator: restart --all");
    host_turn(through);
    const struct sight sight = manager_sight(&through->manager, clock_of(through));
    const struct rolling_view view = planned_view(&sight);
    *roll = (struct roll){ .through = through,
                           .life = through->life,
                           .rolling = { .every = true, .survives = view.survivable },
                           .since_us = world->now_us };
    rolling_begin(&roll->rolling, &view);
    planned_keep_stepping(world);
    return true;
}

static bool planned_is_undisturbed(const struct world *world)
{
    return world->planned.quiet && world->check.faults == 0;
}

static void planned_check_others_run(const struct host *next)
{
    struct world *world = next->world;

    for (uint32_t i = 0; i < world->profile.data && planned_is_undisturbed(world); i++)
        if (!server_runs(&world->hosts[i].server))
            check_fail(world, "ROLL", "n%d is restarted while the server of n%u is down", next->node_id, i + 1);
}

/* False: the request is refused. */
static bool planned_restart_next(struct roll *roll, const struct sight *sight, enum rolling_step step)
{
    const struct cluster *cluster = sight->applied;
    const struct member *member = cluster_member(cluster, roll->rolling.order[roll->rolling.next]);
    const struct report *report = sight_recent(sight, member);
    struct world *world = roll->through->world;

    if (!report)
        return false;
    planned_check_others_run(world_host(world, member->node_id));
    roll->restarting = true;
    roll->since_us = world->now_us;
    roll->started_us = report->server_started_us;
    if (step == ROLLING_SWITCHOVER)
        return planned_switchover(roll->through, 0, ROLL_TIMEOUT_US / MS);
    struct command order = { .kind = COMMAND_RESTART_ORDER,
                             .restart_order = { member->node_id, member->raft_id, cluster->token,
                                                cluster->record_count } };
    return operator_submit(roll->through, &order);
}

static bool planned_serves_again(const struct roll *roll, const struct sight *sight)
{
    int32_t node_id = roll->rolling.order[roll->rolling.next];
    const struct report *report = sight_recent(sight, cluster_member(sight->cluster, node_id));

    if (!report || !report->pg_answering || report->server_started_us == roll->started_us)
        return false;
    return report->pg_state == PG_PRIMARY ? report->lease_valid : report_receives(report) && report->following;
}

/* False: the command has ended. */
static bool planned_roll(struct roll *roll)
{
    struct host *through = roll->through;
    struct world *world = through->world;
    struct rolling *rolling = &roll->rolling;
    bool late = world->now_us - roll->since_us > ROLL_TIMEOUT_US;

    if (rolling->next == rolling->count || through->life != roll->life || world->healed)
        return false;
    if (!planned_answers(through))
        return true;
    host_turn(through);
    const struct sight sight = manager_sight(&through->manager, clock_of(through));
    if (roll->restarting && !planned_serves_again(roll, &sight))
        return !late; /* pre_demote may have refused the switchover */
    if (roll->restarting) {
        roll->restarting = false;
        roll->since_us = world->now_us;
        rolling_advance(rolling);
        return true;
    }
    struct rolling_view view = planned_view(&sight);
    for (uint32_t i = 0; i < view.count && world->plant == PLANT_ROLL_UNSEEN; i++)
        view.nodes[i].attached = false;
    enum rolling_step step = rolling_decide(rolling, &view);
    if (step == ROLLING_RESTART || step == ROLLING_SWITCHOVER)
        return planned_restart_next(roll, &sight, step);
    if (planned_is_undisturbed(world) && (late || !rolling_waits(step)))
        check_fail(world, "ROLL", "restart --all does not get past n%d: reason %d", rolling->order[rolling->next],
                   step);
    if (rolling_waits(step))
        return !late;
    rolling_begin(rolling, &view);
    roll->since_us = world->now_us;
    return ++roll->attempts < ROLLING_ATTEMPTS_MAX;
}

/* -- when ---------------------------------------------------------------------------------------------------------- */

void planned_step(struct world *world)
{
    struct planned *planned = &world->planned;

    planned->stepping = false;
    for (uint32_t i = 0; i < world->profile.data; i++) {
        struct leaving *leaving = &planned->leaving[i];
        if (leaving->life != world->hosts[i].life)
            leaving->step = DEPARTURE_NONE;
        if (leaving->step == DEPARTURE_NONE)
            continue;
        planned_leave(&world->hosts[i], leaving);
        planned_keep_stepping(world);
    }
    if (planned->roll.through && !planned_roll(&planned->roll)) {
        world_trace(planned->roll.through, "operator: restart --all ends after %u of %u nodes",
                    planned->roll.rolling.next, planned->roll.rolling.count);
        planned->roll.through = NULL;
    }
    for (uint32_t i = 0; i < world->profile.hosts && world->now_us < planned->jobs_until_us; i++)
        if (planned_answers(&world->hosts[i]))
            planned_run_jobs(&world->hosts[i]);
    if (planned->roll.through || world->now_us < planned->jobs_until_us)
        planned_keep_stepping(world);
}

void planned_kill_both(struct host *host)
{
    world_trace(host, "guard and daemon are killed");
    check_disturbed(host->world);
    guard_die(host);
    host_daemon_crash(host);
}

/* Often the primary's host is cut off as well, so that its next daemon finds no majority. */
static void planned_lose_guard(struct world *world, struct host *host)
{
    struct rand *rand = &world->planned.rand;

    if (!planned_answers(host))
        return;
    planned_kill_both(host);
    world_put(host, AT_DAEMON, rand_between(rand, 5 * MS, SEC), 0, 0);
    if (rand_below(rand, 3) != 0)
        fault_lose_hosts(world, 1U << host->index, false);
}

void planned_moment(struct world *world)
{
    struct planned *planned = &world->planned;

    if (planned->next_us == 0 || world->now_us < planned->next_us || !world->complete ||
        world->now_us + 4 * SEC > world->heal_us)
        return;
    planned->next_us = world->now_us + rand_between(&planned->rand, 2 * SEC, 12 * SEC);
    struct host *any = &world->hosts[rand_below(&planned->rand, world->profile.data)];
    struct host *primary = world_host(world, world->check.reference.primary.node_id);
    uint64_t work = planned->quiet ? 0 : rand_below(&planned->rand, 5);
    char why[128];

    if (work == 0 && (!planned->quiet || check_at_rest(world, why, sizeof why)))
        (void)planned_restart_all(any);
    else if (work == 1)
        (void)planned_switchover(&world->hosts[0], any->node_id, 8000);
    else if (work == 2 || work == 3)
        (void)planned_shut_down(work == 2 || !primary ? any : primary);
    else if (work == 4 && primary)
        planned_lose_guard(world, primary);
}
