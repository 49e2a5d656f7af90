/*
 * changes.c - an operator who upgrades, holds, cancels, restores, restores again and finishes, on any host and at any
 * moment. It also has two faults: the maker is lost after SEAL, and the data of all nodes is deleted.
 *
 * The draws of this file have a random source of their own.
 */
#include "core/log/generation.h"
#include "core/operate/change_conditions.h"
#include "member/sight.h"
#include "world.h"

#include <stdlib.h>

#define RUNS_PERMILLE 150
#define LEADERLESS_US (10 * SEC) /* then the maker's vote is needed */

static bool changes_permille(struct world *world, uint32_t permille)
{
    return rand_below(&world->changes.rand, 1000) < permille;
}

void changes_draw(struct world *world)
{
    struct changes *changes = &world->changes;

    memset(changes, 0, offsetof(struct changes, points));
    rand_seed(&changes->rand, world->seed * 0x9e3779b97f4a7c15U + 29);
    /* Two clusters that were promoted apart have no common generation. */
    changes->acts = profile_has(world, FAMILY_CHANGES, profile_permille(world, FAMILY_CHANGES, RUNS_PERMILLE)) &&
                    !world->anew.errs && !world->misuse.acts && !world->planned.quiet;
    changes->only_upgrades = profile_has(world, FAMILY_MAJORS, false);
}

const struct image *change_image(const struct world *world, uint64_t made)
{
    assert(made >= 1 && made <= world->changes.image_count);
    return &world->changes.images[made - 1];
}

/* -- restore points ----------------------------------------------------------------------------------------------- */

bool changes_set_point(struct world *world)
{
    struct changes *changes = &world->changes;
    const struct host *primary = world_host(world, world->check.reference.primary.node_id);

    if (!primary || !server_writable(primary) || changes->point_count == POINTS_MAX)
        return false;
    const struct server *server = &primary->server;
    const struct wal commit = { server->wal.branch, world->branches[server->wal.branch].acked };
    if (commit.end != 0)
        changes->points[changes->point_count++] = (struct content){ server->system, server->major, commit };
    return commit.end != 0;
}

struct change_wish changes_wish_point(uint32_t index)
{
    struct change_wish wish = { .kind = CHANGE_RESTORE, .target_kind = TARGET_NAME };

    (void)snprintf(wish.target_name, sizeof wish.target_name, "%u", index);
    return wish;
}

struct content change_point(const struct world *world, const struct change_wish *wish)
{
    return world->changes.points[strtoul(wish->target_name, NULL, 10)];
}

/* -- commands ----------------------------------------------------------------------------------------------------- */

bool changes_ask(struct host *through, struct command_change wanted)
{
    const struct cluster *cluster = &through->manager.cluster;
    const struct member *member;

    if (!through->daemon_up || !through->manager.node.hello)
        return false;
    wanted.phase_at = cluster->change.phase_at;
    const struct sight sight = manager_sight(&through->manager, clock_of(through));
    if (wanted.step <= CHANGE_GO && change_find_obstacle(&sight, &wanted, &member) != CHANGE_MAY_BEGIN)
        return false;
    world_trace(through, "operator: %s, step %d, maker n%d, without %u", change_kind_name(wanted.wish.kind),
                wanted.step, wanted.maker, wanted.without_count);
    return operator_submit(through, &(struct command){ .kind = COMMAND_CHANGE, .change = wanted });
}

/* As a refusal advises, the operator may leave out nodes that are removed, or do not answer or follow; or any other. */
static bool changes_ask_without(struct host *through, struct command_change wanted)
{
    struct world *world = through->world;
    const struct sight sight = manager_sight(&through->manager, clock_of(through));
    const struct member *member;
    int32_t other = 1 + (int32_t)rand_below(&world->changes.rand, world->profile.data);

    if (!world->healed && changes_permille(world, 150))
        wanted.without[wanted.without_count++] = other;
    for (member = sight.cluster->members; member < sight.cluster->members + sight.cluster->member_count; member++)
        if (member->kind == NODE_DATA && member->being_removed && !change_is_without(&wanted, member->node_id) &&
            (changes_permille(world, 500) || (world->healed && wanted.step == CHANGE_OPEN)))
            wanted.without[wanted.without_count++] = member->node_id;
    while (!world->healed && change_find_obstacle(&sight, &wanted, &member) != CHANGE_MAY_BEGIN &&
           !change_is_without(&wanted, member->node_id) && changes_permille(world, 500))
        wanted.without[wanted.without_count++] = member->node_id;
    return changes_ask(through, wanted);
}

static bool changes_upgrade(struct host *through)
{
    struct world *world = through->world;
    const struct cluster *cluster = &through->manager.cluster;
    struct command_change wanted = { .maker = cluster->primary.node_id };

    wanted.wish.major =
        (cluster->generation.no != 0 ? cluster->generation.made.major : consumers_first_major(world)) + 1;
    wanted.wish.dry_run = changes_permille(world, 100);
    wanted.wish.hold = changes_permille(world, 300);
    wanted.wish.max_pause_ms =
        changes_permille(world, 400) ? (uint32_t)rand_between(&world->changes.rand, 800, 8000) : 0;
    return changes_ask_without(through, wanted);
}

static bool changes_restore(struct host *through, int32_t maker)
{
    struct changes *changes = &through->world->changes;

    if (changes->point_count == 0)
        return false;
    const struct change_wish wish = changes_wish_point((uint32_t)rand_below(&changes->rand, changes->point_count));
    return changes_ask_without(through, (struct command_change){ .wish = wish, .maker = maker });
}

static bool changes_step(struct host *through, enum change_step step)
{
    const struct command_change wanted = { .step = step, .wish.kind = through->manager.cluster.change.wish.kind };

    return step == CHANGE_GO ? changes_ask_without(through, wanted) : changes_ask(through, wanted);
}

/* The refusal of --commit advises that. A node that was left out, or has joined since the beginning, takes no part. */
static bool changes_must_begin_again(const struct cluster *cluster)
{
    bool leads = false;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        leads = leads || (part_takes_part(&member->part) && member->replication.apply_delay_ms == 0);
    return !leads || (cluster->policy.durability == DURABILITY_STRICT &&
                      change_count_parts(cluster) <= cluster_requirement(cluster)->k);
}

/* After the repairs the operator comes to an end: a commit, if the data is gone. */
static bool changes_answer_hold(struct host *through)
{
    struct world *world = through->world;
    const struct cluster *cluster = &through->manager.cluster;
    const struct member *maker = cluster_member(cluster, cluster->change.maker);
    bool restore = cluster->change.wish.kind == CHANGE_RESTORE;

    if (restore && maker &&
        (maker->part.work == PART_FAILED || (cluster->change.failure[0] && changes_permille(world, 500)) ||
         (!world->healed && changes_permille(world, 150))) &&
        changes_permille(world, 800))
        return changes_restore(through, maker->node_id);
    if (world->healed && restore && changes_must_begin_again(cluster))
        return changes_step(through, CHANGE_CANCEL);
    return changes_step(through,
                        changes_permille(world, world->changes.data_gone ? 950 : 800) ? CHANGE_GO : CHANGE_CANCEL);
}

bool changes_follow_advice(struct host *through)
{
    const struct cluster *cluster = &through->manager.cluster;

    return change_is_held(cluster) && changes_answer_hold(through);
}

/* After the repairs the operator names no maker that would be refused. */
static bool changes_may_make(const struct cluster *cluster, int32_t node_id)
{
    const struct member *member = cluster_member(cluster, node_id);

    return member && member->registered && !member->being_removed;
}

/* All data is gone, and only delayed nodes are left. As the refusal advises, the operator removes the maker's delay. */
static bool changes_remove_delay(struct host *through, int32_t maker)
{
    const struct cluster *cluster = &through->manager.cluster;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        if (member->kind == NODE_DATA && changes_may_make(cluster, member->node_id) &&
            member->replication.apply_delay_ms == 0)
            return false;
    world_trace(through, "operator: removes the delay of n%d", maker);
    return replication_set(through->world, cluster_member(cluster, maker), MEMBER_SET_APPLY_DELAY,
                           (struct replication){ 0 });
}

static bool changes_act(struct host *through)
{
    struct world *world = through->world;
    const struct cluster *cluster = &through->manager.cluster;
    int32_t maker = 1 + (int32_t)rand_below(&world->changes.rand, world->profile.data);

    if (change_is_held(cluster))
        advice_check_held(through);
    if (change_is_held(cluster))
        return changes_answer_hold(through);
    if (change_is_open(&cluster->change))
        return !world->healed && changes_permille(world, 25) && changes_step(through, CHANGE_CANCEL);
    if (world->changes.data_gone && world->healed)
        return changes_may_make(cluster, maker) &&
               (changes_remove_delay(through, maker) || changes_restore(through, maker));
    if (world->changes.data_gone)
        return changes_restore(through, maker);
    if (world->healed)
        return false;
    if (cluster->generation.no != 0 && changes_permille(world, 300))
        return changes_step(through, CHANGE_FINISH);
    return world->changes.only_upgrades || changes_permille(world, 600) ? changes_upgrade(through)
                                                                        : changes_restore(through, maker);
}

void changes_prepare_join(struct host *host)
{
    const struct server *server = &host->server;
    bool other = server->system != SYSTEM_OTHER && server->system != host->world->check.reference.system_identifier;

    check_forget_host(host);
    if (host->data && (server->lent != LENT_NO || host->worker.switching || (server->present && other))) {
        server_kill(host, false);
        worker_lose_data(host);
    }
    host->worker = (struct worker){ 0 }; /* its state directory is set aside */
}

/* -- faults ------------------------------------------------------------------------------------------------------- */

/* No commit is left that a checker could ask for. The operator restores. */
static void changes_give_data_up(struct world *world)
{
    for (struct branch *branch = world->branches; branch < world->branches + world->branch_count; branch++)
        branch->acked = branch->shown = branch->shown_orderly = 0;
    world->changes.data_gone = true;
}

void changes_delete_data(struct world *world)
{
    check_disturbed(world);
    for (struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        world_trace(host, "fault: its data is deleted");
        host_power_off(host);
        worker_lose_data(host);
        world_put(host, AT_POWER, world_chance(world, 300 * MS, 2 * SEC), 0, 0);
    }
    changes_give_data_up(world);
}

void changes_note_mount(struct world *world)
{
    if (world->changes.made == 0 || world->changes.undone)
        return;
    struct wal base = change_image(world, world->changes.made)->content.wal;
    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++)
        if (host->epoch == world->check.epoch && check_is_current(world, host_wal(host)) &&
            wal_holds(world, host_wal(host), base))
            return;
    changes_give_data_up(world);
}

static void changes_keep_maker_off(struct world *world)
{
    struct changes *changes = &world->changes;
    const struct change *change = &world->check.reference.change;
    const struct host *leader = operator_through(world, true);

    /* The only voter of a pair decides nothing after an absence, until the other node has reported. */
    if (leader && leader->manager.leader_plan.why != WHY_ALONE)
        changes->led_us = world->now_us;
    if (change->sealed && world->now_us - changes->led_us < LEADERLESS_US)
        return;
    changes->held->held = false;
    world_put(changes->held, AT_POWER, world->healed ? 0 : rand_between(&changes->rand, 0, 3 * SEC), 0, 0);
    changes->held = NULL;
}

/* No copy is out of reach: on a file system that is not mounted, or on a replaced machine. */
static bool changes_may_lose_data(const struct world *world)
{
    for (uint32_t i = 0; i < world->profile.data; i++)
        if (world->hosts[i].aside.present || !world->hosts[i].joined)
            return false;
    return !world->former;
}

static void changes_cause_fault(struct world *world)
{
    struct changes *changes = &world->changes;
    const struct cluster *reference = &world->check.reference;

    if (world->anew.lost_at_us != 0 || world->anew.step != ANEW_NONE || world->check.epoch != 0)
        return;
    if (reference->change.sealed && changes_permille(world, changes->only_upgrades ? 100 : 20)) {
        check_disturbed(world);
        changes->held = world_host(world, reference->change.maker);
        changes->held->held = true;
        changes->led_us = world->now_us;
        world_trace(changes->held, "fault: off until the change has ended");
        host_power_off(changes->held);
    } else if (changes->point_count > 0 && !changes->only_upgrades && changes_permille(world, 12) &&
               changes_may_lose_data(world)) {
        changes_delete_data(world);
    }
}

void changes_moment(struct world *world)
{
    struct changes *changes = &world->changes;

    check_old_data(world);
    if (!changes->acts || !world->complete)
        return;
    (void)changes_set_point(world);
    if (changes->held)
        changes_keep_maker_off(world);
    else if (!world->healed)
        changes_cause_fault(world);
    struct host *through = &world->hosts[rand_below(&changes->rand, world->profile.hosts)];
    if (world->now_us < changes->next_at_us || !through->daemon_up || !through->manager.node.hello ||
        through->epoch != world->check.epoch)
        return;
    if (changes_act(through))
        changes->next_at_us = world->now_us + rand_between(&changes->rand, 0, 3 * SEC);
}
