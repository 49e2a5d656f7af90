/*
 * claim.c - holds `rmctl status` to its word: "one more failure: survivable" (core/assess/outlook.h).
 *
 * At the end of a run the cluster is at rest. Something then happens that stops no write yet: a standby's replay is
 * paused, for example. The Raft leader is asked whether one more failure is survivable, and one host is taken away for
 * good. If the answer was yes, another host must acknowledge a commit again, without an operator.
 */
#include "core/assess/outlook.h"
#include "world.h"

#define NEVER_US (3600 * SEC)
#define SETTLES_US (5 * SEC)   /* until the leader's view includes what has happened */
#define ROUND_TRIPS 10         /* of a failover and the changes of votes after it */
#define RECOVERS_US (25 * SEC) /* longer than a failover with the slowest settings that a seed draws */
#define UNDERWAY_US SEC        /* an acknowledgement may still have been under way when the host was lost */

static void claim_play(struct world *world, int64_t for_us)
{
    int64_t until_us = world->now_us + for_us;

    while (world_next(world, until_us))
        continue;
}

static void claim_isolate(struct host *host)
{
    struct world *world = host->world;

    world_trace(host, "is cut off for good");
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        for (uint32_t traffic = 0; traffic < TRAFFIC_COUNT && i != host->index; traffic++)
            world->cut_until_us[host->index][i][traffic] = world->cut_until_us[i][host->index][traffic] = NEVER_US;
}

/* What may prevent a failover later. The cluster goes on writing. */
static void claim_prepare(struct world *world)
{
    struct host *host = &world->hosts[rand_below(&world->rand, world->profile.hosts)];

    switch (rand_below(&world->rand, 6)) {
    case 0:
        host_power_off(host);
        break;
    case 1:
        world_trace(host, "its daemon is stopped for good");
        host_daemon_crash(host);
        break;
    case 2:
        world_trace(host, "its replay is paused");
        host->server.replay_stuck_until_us = NEVER_US;
        break;
    default:
        return;
    }
    claim_play(world, SETTLES_US + ROUND_TRIPS * 2 * world->profile.farthest_us);
}

/* With durability = async, each commit under way may bring every standby beyond so small a limit: chance decides. */
static bool claim_depends_on_chance(const struct policy *policy)
{
    return policy->durability == DURABILITY_ASYNC && policy->maximum_lag_on_failover_bytes < UNDERWAY_BYTES;
}

static bool claim_is_made(const struct world *world)
{
    char why[OUTLOOK_WHY_SIZE];

    if (world->plant == PLANT_VAIN_CLAIM || world->plant == PLANT_NO_CLAIM)
        return world->plant == PLANT_VAIN_CLAIM;
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct manager *manager = &world->hosts[i].manager;
        if (!world->hosts[i].daemon_up || !manager->lead.raft.leader || manager->leader_plan.members.count == 0)
            continue;
        bool survives = outlook_survives_one_more(&manager->cluster, &manager->leader_plan.members, why);
        world_trace(&world->hosts[i], "one more failure: %s", survives ? "survivable" : why);
        return survives;
    }
    return false;
}

/* Judged by the agreed settings and the model's servers, and not by what a daemon has concluded. */
static bool claim_is_due(struct world *world)
{
    const struct cluster *cluster = &world->check.reference;
    const struct policy *policy = &cluster->policy;
    uint32_t voters = 0;
    uint32_t leaders = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct server *server = &world_host(world, member->node_id)->server;
        bool special = member->priority == 0 || member->manual || member->replication.nosync ||
                       member->replication.apply_delay_ms != 0 || member->replication.upstream != 0;
        if (member->kind == NODE_DATA && (special || (server->state != SERVER_PRIMARY && !server->receiver.running)))
            return false;
        voters += member->voter;
        leaders += member_may_lead(member);
    }
    if (policy->durability == DURABILITY_STRICT &&
        (world->profile.data < policy->synchronous_count + 2 || world->profile.locations[0][0]))
        return false;
    return voters >= 3 && leaders >= 2 && !unfit_has_any(world) && !claim_depends_on_chance(policy);
}

void check_whole_claims(struct world *world)
{
    int64_t until_us = world->now_us + RECOVERS_US;

    while (!world->check.failed && claim_is_due(world) && !claim_is_made(world)) {
        if (world->now_us > until_us)
            check_fail(world, "CLAIM", "the cluster is whole, and does not say that one more failure is survivable");
        claim_play(world, SEC);
    }
}

void check_claim(struct world *world)
{
    struct check *check = &world->check;

    world->profile.speaks = world->profile.pauses = false; /* no operator helps */
    world->anew.off = true;
    check_whole_claims(world);
    claim_prepare(world);
    if (check->failed || claim_depends_on_chance(&check->reference.policy) || !claim_is_made(world))
        return;
    struct host *primary = world_host(world, check->reference.primary.node_id);
    struct host *lost = &world->hosts[rand_below(&world->rand, world->profile.hosts)];
    if (rand_below(&world->rand, 2) == 0 && primary)
        lost = primary;
    if (rand_below(&world->rand, 2) == 0)
        host_power_off(lost);
    else
        claim_isolate(lost);
    int64_t lost_us = world->now_us;
    while (world_next(world, lost_us + RECOVERS_US))
        if (check->last_ack_us > lost_us + UNDERWAY_US && check->last_ack_host != lost->index)
            return;
    check_fail(world, "CLAIM", "one more failure was said to be survivable, and no commit returns since n%u is lost",
               lost->index + 1);
}
