/*
 * override.c - an operator who gives overrides while a failover waits (write off a member, accept a loss, declare a
 * host off), and the faults after which this is needed. The intended meaning of each override is kept: check_data.c
 * compares the real loss with it.
 *
 * The operator is always right about hosts: a host that is declared off is off. The operator may be wrong about
 * members: a written-off member can come back. As with rmctl, overrides refer to what the leader shows, after the old
 * primary has stopped.
 */
#include "core/operate/situation.h"
#include "member/sight.h"
#include "world.h"

#define PATIENCE_US (2 * SEC)

/* -- faults that need an operator --------------------------------------------------------------------------------- */

static int64_t override_draw_end(struct world *world, int64_t from_us, int64_t to_us)
{
    int64_t until_us = world->now_us + world_chance(world, from_us, to_us);

    return until_us < world->heal_us ? until_us : world->heal_us;
}

static void override_switch_off(struct host *host, int64_t until_us)
{
    if (!host->up)
        return;
    check_disturbed(host->world);
    world_trace(host, "fault: off for long");
    host_power_off(host);
    world_put(host, AT_POWER, until_us - host->world->now_us, 0, 0);
}

/* Cuts the host off from all others. */
static void override_isolate_host(struct host *host, int64_t until_us)
{
    struct world *world = host->world;

    check_disturbed(world);
    world_trace(host, "fault: isolated for long");
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        for (uint32_t traffic = 0; traffic < TRAFFIC_COUNT && i != host->index; traffic++)
            world->cut_until_us[host->index][i][traffic] = world->cut_until_us[i][host->index][traffic] = until_us;
}

/* A standby falls behind. Then the primary and as many data nodes as a majority can spare are lost. */
static void lose_data(struct world *world, struct host *primary)
{
    uint32_t spare = (world->profile.hosts - 1) / 2;
    uint32_t behind = (uint32_t)rand_below(&world->rand, world->profile.data);
    int64_t until_us = override_draw_end(world, 8 * SEC, 25 * SEC);

    if (world->overrides.step == 0) {
        world->overrides.step = 1;
        world->overrides.next_us = world->now_us + world_chance(world, 200 * MS, 5 * SEC);
        world->overrides.behind = behind;
        if (behind != primary->index)
            world->cut_until_us[primary->index][behind][TRAFFIC_WAL] = world->overrides.next_us + SEC;
        return;
    }
    world->overrides.step = 0;
    world->overrides.next_us = world->now_us + world_chance(world, 10 * SEC, 20 * SEC);
    override_switch_off(primary, until_us);
    for (uint32_t i = 0; i < world->profile.data && spare > 1; i++)
        if (i != primary->index && i != world->overrides.behind && world_permille(world, 700)) {
            override_switch_off(&world->hosts[i], override_draw_end(world, 5 * SEC, 25 * SEC));
            spare--;
        }
}

/* During a pause the primary's host is switched off or isolated. */
static void lose_paused(struct world *world, struct host *primary)
{
    struct command command = { .kind = COMMAND_PAUSE,
                               .pause = { PAUSE_ON, world->check.reference.pause_version, { 0 } } };
    struct host *through = operator_through(world, false);

    if (world->overrides.step == 0 && through) {
        world->overrides.step = operator_submit(through, &command) ? 1 : 0;
        world->overrides.next_us = world->now_us + SEC;
        return;
    }
    world->overrides.step = 0;
    world->overrides.next_us = world->now_us + world_chance(world, 10 * SEC, 20 * SEC);
    if (world_permille(world, 500))
        override_switch_off(primary, override_draw_end(world, 5 * SEC, 20 * SEC));
    else
        override_isolate_host(primary, override_draw_end(world, 5 * SEC, 20 * SEC));
}

static void override_cause_fault(struct world *world)
{
    struct host *primary = world_host(world, world->check.reference.primary.node_id);

    if (world->overrides.step == 0 && world->check.reference.operation.kind != OPERATION_NONE)
        return;
    if (world->profile.pauses)
        lose_paused(world, primary);
    else
        lose_data(world, primary);
}

/* -- overrides ---------------------------------------------------------------------------------------------------- */

/* What `rmctl failover` on this host judges from. */
struct shown {
    struct sight sight;
    struct leader_plan plan;
    struct situation situation;
};

/* NULL: no failover waits. The result is valid until the next call. */
static const struct situation *override_look(const struct host *host)
{
    static struct shown shown; /* large */

    if (!host->manager.node.hello || !situation_is_open(&host->manager.cluster))
        return NULL;
    shown.sight = manager_sight(&host->manager, clock_of(host));
    manager_plan_as_leader(&host->manager, clock_of(host), &shown.plan);
    shown.situation = situation_find(&shown.sight, &shown.plan);
    return &shown.situation;
}

/* A missing member of which nothing is heard, or no end of WAL. NULL: there is none. */
static const struct member *override_find_missing(struct world *world, const struct situation *situation)
{
    const struct cluster *cluster = situation->cluster;
    uint32_t first = (uint32_t)rand_below(&world->rand, cluster->member_count);

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[(first + i) % cluster->member_count];
        enum verdict verdict = situation->plan->ranking.verdicts[member - cluster->members];
        if (situation_misses(situation, member) && member->directory.no != 0 &&
            (verdict == VERDICT_SILENT || verdict == VERDICT_NO_DATA))
            return member;
    }
    return NULL;
}

static struct wal wal_of(struct world *world, const struct cluster *cluster, int32_t node_id, struct lsn end)
{
    const struct member *member = cluster_member(cluster, node_id);
    struct host *host = member ? world_host(world, node_id) : NULL;

    return host ? (struct wal){ host->server.wal.branch, end.at } : (struct wal){ -1, 0 };
}

/* Notes the intended meaning: the hosts that are still asked for, and the WAL that is kept. */
static void override_note_meaning(struct world *world, const struct situation *situation, enum command_kind kind,
                                  struct command_override *override)
{
    const struct cluster *cluster = situation->cluster;
    int32_t best = situation->best->node_id;
    struct meant *meant = &world->overrides.meant[world->overrides.meant_count++ % WORDS_MAX];

    *meant = (struct meant){ .token = cluster->token.no, .timeline = cluster->primary.timeline.no };
    /*
     * The text makes this command unique. A lost command may have had the same node and the same requirements, but kept
     * other WAL.
     */
    (void)snprintf(meant->text, sizeof meant->text, "loss %u", world->overrides.meant_count);
    (void)text_copy(override->loss, sizeof override->loss, meant->text);
    meant->keeper = best;
    meant->undoes_restore = situation->undoes_restore;
    meant->kept = wal_of(world, cluster, best, override->position);
    for (uint32_t i = 0; i < cluster->requirement_count && kind == COMMAND_WRITE_OFF; i++)
        for (uint32_t j = 0; j < world->profile.data; j++)
            if (requirement_names(&cluster->requirements[i], world->hosts[j].directory) &&
                world->hosts[j].node_id != override->node_id)
                meant->asked |= 1u << j;
}

/*
 * The node's data is lost for good. Either its host was replaced, or another database system has taken the place of its
 * data, and no unmounted file system has it.
 */
static bool override_data_is_lost(struct world *world, int32_t node_id)
{
    const struct member *member = cluster_member(&world->check.reference, node_id);
    const struct host *host = world_host(world, node_id);

    if (!member || !host)
        return false;
    /* A file system that was mounted late has covered restored data with that of an earlier system or generation. */
    bool covered = host->aside.system != 0 && host->server.wal.branch == host->aside.wal.branch &&
                   world->changes.made != 0 && !check_is_current(world, host->server.wal);
    if (world->healed && host->server.present && !host->aside.present && !part_is_behind(&member->part) &&
        (covered || host->server.system != world->check.reference.system_identifier))
        return true;
    return host->wiped_raft_id == member->raft_id ||
           (host->server.present && host->server.system == SYSTEM_OTHER && !host->aside.present);
}

/* The node was elected with a clone that lay in the place of an unmounted file system, and that is mounted again. */
static bool override_clone_is_covered(struct world *world)
{
    const struct primary *primary = &world->check.reference.primary;
    const struct host *host = world_host(world, primary->node_id);

    return world->healed && host && host->aside.system != 0 && !host->aside.present &&
           directory_is(host->directory, host->aside_directory) && !directory_is(host->directory, primary->directory);
}

/* Counts the directories that a requirement names, and that no host has any more. */
static uint32_t override_count_gone(const struct world *world, const struct requirement *named)
{
    uint32_t gone = named->count;

    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++)
        gone -= gone > 0 && host->server.present && requirement_names(named, host->directory);
    return gone;
}

/*
 * A fault has damaged the primary's WAL, or its host has joined again without data. And k of the standbys' directories
 * are gone too, so no report can show that the others have each commit (G3.4). The directory from before a clone counts
 * among them until END has taken it out of the requirements.
 */
static bool override_holders_are_gone(struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    const struct host *host = world_host(world, reference->primary.node_id);
    struct requirement named = { .k = UINT32_MAX };

    if (!world->healed || world->check.async || !cluster_fenced(reference) || !host ||
        !(damage_needs_clone(host) || (host->wiped_raft_id != 0 && !host->server.present && !host->aside.present)))
        return false;
    for (uint32_t i = 0; i < reference->requirement_count; i++)
        requirement_merge(&named, &reference->requirements[i]);
    return override_count_gone(world, &named) >= named.k;
}

/* The primary's data is lost for good, so the failover waits for it until an operator gives an override. */
static bool override_is_needed(struct world *world)
{
    return override_data_is_lost(world, world->check.reference.primary.node_id) || override_clone_is_covered(world) ||
           override_holders_are_gone(world);
}

/* The node whose data the operator agreed to keep has lost it since, and the leader asks for another override. */
static bool override_is_outdated(struct world *world, const struct host *leader)
{
    const struct meant *meant = override_under(world, leader->manager.cluster.token.no);

    return meant && leader->manager.leader_plan.why == WHY_LESS_THAN_AGREED &&
           override_data_is_lost(world, meant->keeper);
}

/*
 * A written-off member may come back, and its data counts for nothing. If the remaining members have lost their data
 * since, healing does not help: the operator caused this, and must continue with another override.
 */
static bool override_is_wanted(struct world *world, const struct host *leader)
{
    return !world->healed || leader->manager.cluster.operation.overrides.written_off || override_is_needed(world) ||
           override_is_outdated(world, leader);
}

/* Makes the command as `rmctl failover` does. False: it is refused. */
static bool override_ask(const struct host *host, const struct situation *situation, enum command_kind kind,
                         const struct member *member, struct command *ret_command)
{
    enum override_obstacle obstacle = situation_override(situation, kind, member, ret_command);

    if (obstacle != OVERRIDE_POSSIBLE)
        world_trace(host, "operator: %s is refused, obstacle %d", command_name(kind), obstacle);
    return obstacle == OVERRIDE_POSSIBLE;
}

bool words_say(struct host *leader, enum command_kind kind, const struct member *member)
{
    struct world *world = leader->world;
    const struct situation *situation = override_look(leader);
    struct command command;

    if (!situation || !override_ask(leader, situation, kind, member, &command))
        return false;
    override_note_meaning(world, situation, kind, &command.override);
    plant_word(world, &command.kind, &command.override);
    world_trace(leader, "operator: %s n%d, keeps %" PRIX64, command_name(command.kind), command.override.node_id,
                command.override.position.at);
    return operator_submit(leader, &command);
}

bool override_give_up_data(struct host *host, enum command_kind kind)
{
    const struct situation *situation = override_look(host);
    const struct member *member = situation ? override_find_missing(host->world, situation) : NULL;

    return (member || kind == COMMAND_ACCEPT_LOSS) && words_say(host, kind, member);
}

static void override_decide_data(struct world *world, struct host *leader)
{
    const struct situation *situation = override_look(leader);

    if (!situation)
        return;
    const struct member *member = override_find_missing(world, situation);
    if (!situation->best)
        return;
    int32_t best = situation->best->node_id;
    bool all = !member || leader->manager.leader_plan.why == WHY_NO_CANDIDATE || world_permille(world, 350);
    (void)words_say(leader, all ? COMMAND_ACCEPT_LOSS : COMMAND_WRITE_OFF, member);
    /* The most advanced member was just shown to the operator. A failure at this moment is the worst case. */
    if (!world->healed && profile_has(world, FAMILY_KEEPER_LOST, world_permille(world, 200)))
        override_switch_off(world_host(world, best), override_draw_end(world, SEC, 10 * SEC));
}

bool words_say_off(struct host *leader)
{
    struct world *world = leader->world;
    const struct situation *situation = override_look(leader);
    const struct member *member = situation ? situation->from : NULL;
    struct command command;

    if (!member)
        return false;
    const struct host *host = world_host(world, member->node_id);
    bool replaced = host->wiped_raft_id == member->raft_id; /* the old machine is gone */
    if (host->up && !replaced && world->plant != PLANT_NOT_OFF)
        return false;
    if (!override_ask(leader, situation, COMMAND_HOST_OFF, member, &command))
        return false;
    world_trace(leader, "operator: n%d is off", member->node_id);
    return operator_submit(leader, &command);
}

/*
 * The only voter waits for the other data node, and that one has lost its disk. So no operator has promoted it, and the
 * voter may go on. Until then the node is not admitted again, because the primary has no lease.
 */
static void override_start_alone(struct world *world, struct host *leader)
{
    if (!world->healed || leader->manager.leader_plan.why != WHY_ALONE)
        return;
    const struct member *missing = manager_find_awaited(&leader->manager, clock_of(leader));
    bool lost = missing && override_data_is_lost(world, missing->node_id);
    if (!lost && !override_is_needed(world))
        return;
    world_trace(leader, "operator: failover start-alone");
    manager_start_alone(&leader->manager, clock_of(leader));
    host_turn(leader);
}

void override_moment(struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    struct host *leader = operator_through(world, true);

    if (leader)
        override_start_alone(world, leader);
    /* Early faults may keep the cluster from ever becoming complete. After the repairs it needs its operator all the
     * same. */
    if (!(world->profile.speaks || override_is_needed(world) || (world->advice.commands > 0 && world->healed)) ||
        !(world->complete || world->healed))
        return;
    if (world->overrides.next_us == 0)
        world->overrides.next_us = world->now_us + world_chance(world, SEC, 10 * SEC);
    if (world->now_us >= world->overrides.next_us && !world->healed && world->profile.speaks)
        override_cause_fault(world);
    struct command lift = { .kind = COMMAND_PAUSE, .pause = { PAUSE_ENDING, reference->pause_version, { 0 } } };
    if (reference->pause == PAUSE_ON && world->overrides.step == 0 && leader)
        (void)operator_submit(leader, &lift);
    if (!cluster_fenced(reference) || reference->operation.kind != OPERATION_FAILOVER) {
        world->overrides.waits_us = 0;
        return;
    }
    if (world->overrides.waits_us == 0)
        world->overrides.waits_us = world->now_us;
    if (!leader || world->now_us - world->overrides.waits_us < PATIENCE_US ||
        leader->manager.cluster.token.no != reference->token.no)
        return;
    enum why why = leader->manager.leader_plan.why;
    if (why == WHY_WRITER_LIVE && leader->manager.cluster.pause != PAUSE_OFF)
        (void)words_say_off(leader);
    else if ((why == WHY_REQUIREMENTS_UNMET || why == WHY_LESS_THAN_AGREED || why == WHY_NO_CANDIDATE) &&
             override_is_wanted(world, leader))
        override_decide_data(world, leader);
}

/* -- committed overrides ------------------------------------------------------------------------------------------ */

void override_committed(struct world *world, const struct command *command)
{
    if (command->kind == COMMAND_HOST_OFF) {
        struct host *host = world_host(world, command->host_off.node_id);
        /* A host that was switched off holds no lease, though it may be on again by now. */
        if (host && host->boot != world->check.lease_boot[host->index])
            world->check.lease_until_us[host->index] = 0;
    }
    if (command->kind != COMMAND_WRITE_OFF && command->kind != COMMAND_ACCEPT_LOSS)
        return;
    for (uint32_t i = 0; i < WORDS_MAX; i++) {
        const struct meant *meant = &world->overrides.meant[i];
        if (strcmp(meant->text, command->override.loss) == 0 && world->overrides.said_count < WORDS_MAX) {
            world->overrides.said[world->overrides.said_count++] = *meant;
            return;
        }
    }
}

const struct meant *override_under(const struct world *world, uint64_t token)
{
    uint32_t count = world->overrides.said_count;

    return count > 0 && world->overrides.said[count - 1].token == token ? &world->overrides.said[count - 1] : NULL;
}

static bool override_gives_up_commit(const struct world *world, const struct meant *word, struct wal commit)
{
    return world->branches[commit.branch].timeline <= word->timeline && !wal_holds(world, word->kept, commit);
}

bool override_give_up(const struct world *world, struct wal commit)
{
    for (uint32_t i = 0; i < world->overrides.said_count; i++)
        if (override_gives_up_commit(world, &world->overrides.said[i], commit))
            return true;
    return false;
}

const struct host *override_keep(const struct world *world, const struct meant *word, struct wal commit)
{
    for (uint32_t i = 0; i < world->profile.data; i++)
        if ((word->asked >> i & 1) && world->hosts[i].server.wal.branch >= 0 &&
            wal_holds(world, world->hosts[i].server.wal, commit))
            return &world->hosts[i];
    return NULL;
}

bool override_gave_up_before(const struct world *world, const struct meant *word, struct wal commit)
{
    for (const struct meant *before = world->overrides.said; before < word; before++)
        if (override_gives_up_commit(world, before, commit) && !override_keep(world, before, commit))
            return true;
    return false;
}
