/* source_operator.c - the operator of a standby cluster demotes, confirms rewinds, orders clones and promotes. */
#include "member/sight.h"
#include "world.h"

#define REPEAT_US (300 * MS)
#define PROMOTE_US (8 * SEC)
#define REPAIR_US (5 * SEC)
#define SETTLE_US (12 * SEC)   /* the source's faults end, and commands that were under way are applied */
#define RESUMES_US (130 * SEC) /* an abandoned hold lasts a minute, and then the nodes are repaired in turn */

/* By the model's data, only a clone lets this node follow that server. */
static bool operator_finds_stranded(const struct host *host, const struct server *upstream, bool follows)
{
    const struct world *world = host->world;
    const struct server *server = &host->server;

    if (server->incomplete)
        return follows && !host->act.running;
    const struct wal wal = server_needs_wal(host) ? server->needs : server->wal;
    const uint64_t common = wal_common(world, upstream->wal, wal);
    if (follows &&
        (world->branches[wal.branch].by_hand || common < upstream->oldest || server->wal.end < upstream->oldest))
        return !server->receiver.running;
    /* Both sides have reached one timeline number on their own, and pg_rewind takes the two for the same timeline. */
    if (follows && common < wal.end && wal_timeline(world, wal) == wal_timeline(world, upstream->wal))
        return true;
    return wal_fork_is_hidden(world, wal, upstream->wal);
}

static void operator_order_clones(struct host *through)
{
    struct world *world = through->world;
    const struct cluster *cluster = &through->manager.cluster;
    const bool follows = cluster_follows(cluster);
    const struct host *upstream = world_host(world, follows ? UPSTREAM_SOURCE : cluster->primary.node_id);

    for (uint32_t i = 0; i < world->profile.data && upstream->server.state == SERVER_PRIMARY; i++) {
        const struct member *member = cluster_member(cluster, world->hosts[i].node_id);
        if (!member || reinit_is_open(&member->reinit) ||
            !((follows && member_keeps_commits(member)) ||
              operator_finds_stranded(&world->hosts[i], &upstream->server, follows)))
            continue;
        struct command order = { .kind = COMMAND_REINIT,
                                 .reinit = { .node_id = member->node_id, .raft_id = member->raft_id } };
        order.reinit.order =
            (struct reinit){ .at = member->reinit.at, .step = REINIT_ORDERED, .permits = REINIT_COMMITS_WAIT };
        world_trace(&world->hosts[i], "operator: has it cloned");
        (void)operator_submit(through, &order);
    }
}

static void operator_confirm_rewinds(struct host *through)
{
    struct world *world = through->world;
    const struct sight sight = manager_sight(&through->manager, clock_of(through));
    struct command command;

    if (!promotion_offer_rewind(&sight, &command))
        return;
    for (uint32_t i = 0; i < world->profile.data; i++)
        for (uint32_t j = 0; j < command.follow.consent.count; j++)
            if (directory_is(command.follow.consent.directories[j], world->hosts[i].directory)) {
                world->source.followers[i].consented = world->hosts[i].directory;
                world->source.followers[i].consented_wal = world->hosts[i].server.wal;
            }
    world_trace(through, "operator: cluster follow --rewind");
    (void)operator_submit(through, &command);
}

static void operator_demote(struct host *through)
{
    const struct cluster *cluster = &through->manager.cluster;
    struct command command = { .kind = COMMAND_FOLLOW,
                               .follow = { .step = STEP_STOP,
                                           .token = cluster->token,
                                           .link = SOURCE_LINK,
                                           .timeout_ms = 5000,
                                           .based_on = cluster->following.link_at } };

    world_trace(through, "operator: cluster demote");
    (void)operator_submit(through, &command);
}

/* Some planned promotions name a checkpoint that is outdated, or the cluster's own. */
static void operator_begin_promotion(struct host *through)
{
    struct world *world = through->world;
    struct promote_fake *promote = &world->source.promote;
    const int64_t draw = world_chance(world, world->healed ? 2 : 0, 9);
    const bool interrupted = !world->healed && world_permille(world, 150);

    promote->wish = (struct promotion_wish){ 0 };
    promote->until_us = world->now_us + (interrupted ? world_chance(world, 1, 500 * MS) : PROMOTE_US);
    const int32_t wanted = world_permille(world, 300) ? (int32_t)world_chance(world, 1, world->profile.data) : 0;
    const struct member *named = cluster_member(&world->check.reference, wanted);
    if (named && named->replication.apply_delay_ms == 0)
        promote->wish.node_id = named->node_id;
    if (draw == 0)
        promote->wish.source_end = through->manager.cluster.following.demoted_at;
    else if (draw < 6 && world->hosts[SOURCE_INDEX].server.state == SERVER_PRIMARY)
        promote->wish.source_end = source_stop(world, draw == 1 ? 0 : PROMOTE_US);
    /* The last promotion must succeed, so it waits until the source has sent its checkpoint, as pg_ctl stop does. */
    promote->proposed_us = draw == 1 || world->source.calm ? world->now_us : 0;
    world_trace(through, "operator: cluster promote, source end %" PRIu64 ", node %d", promote->wish.source_end.at,
                promote->wish.node_id);
}

/* A planted bug: each node seems to have the WAL of the first one. */
static void operator_level_reports(struct sight *sight)
{
    static struct report forged[HOSTS_MAX];
    const struct report *first = sight->peers[0].report;

    for (uint32_t i = 0; first && i < sight->cluster->member_count; i++) {
        forged[i] = *first;
        forged[i].node_id = sight->cluster->members[i].node_id;
        forged[i].fence.directory = sight->cluster->members[i].directory;
        forged[i].comparison.last.end.at = 0;
        sight->peers[i].report = &forged[i];
    }
}

static void operator_note_warnings(struct promote_fake *promote, const struct cluster *cluster,
                                   const struct promotion *promotion)
{
    const uint32_t named = promotion->missing | (promote->wish.node_id != 0 ? promotion->differing : 0);

    if (!token_is(promote->token, cluster->token))
        promote->given_up = 0;
    promote->token = cluster->token;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        promote->given_up |= (named >> i & 1) << (cluster->members[i].node_id - 1);
}

/* Takes the steps of control/requests/cluster_promote.c. */
static void operator_promote(struct host *through)
{
    struct world *world = through->world;
    struct promote_fake *promote = &world->source.promote;
    struct sight sight = manager_sight(&through->manager, clock_of(through));
    struct promotion promotion;

    if (world->now_us - promote->proposed_us < REPEAT_US)
        return;
    if (world->plant == PLANT_FOLLOWERS_LEVEL)
        operator_level_reports(&sight);
    promotion_observe(&sight, &promote->wish);
    promotion_assess(&sight, &promote->wish, &promotion);
    if (promotion.step == PROMOTION_AWAITS_NODE)
        return;
    world_trace(through, "operator: promotion step %d, missing %x, differing %x", promotion.step, promotion.missing,
                promotion.differing);
    promote->proposed_us = world->now_us;
    if (promotion.differing != 0 && world->source.calm)
        check_fail(world, "G11", "the histories of nodes that all follow the source are said to differ");
    if (promotion.step == PROMOTION_NEEDS_CHOICE)
        promote->wish.node_id = (int32_t)world_chance(world, 1, world->profile.data);
    else if (promotion.step == PROMOTION_LACKS_END)
        promote->wish.awaits_end = true;
    else if (promotion.step != PROMOTION_PROPOSES)
        promote->until_us = 0;
    if (promotion.step != PROMOTION_PROPOSES)
        promotion_end_hold(sight.cluster, &promotion.command);
    if (promotion.command.kind == COMMAND_TAKE_OVER)
        operator_note_warnings(promote, sight.cluster, &promotion);
    if (promotion.step == PROMOTION_PROPOSES || sight.cluster->following.hold.on)
        (void)operator_submit(through, &promotion.command);
}

void source_operate(struct world *world)
{
    struct source_fake *source = &world->source;
    struct host *through = operator_through(world, false);

    if (!through || !through->manager.node.hello)
        return;
    const bool follows = cluster_follows(&through->manager.cluster);
    if (follows && world->now_us < source->promote.until_us) {
        operator_promote(through);
    } else if (world->complete && !world->healed && world->now_us >= source->operator_us) {
        if (!follows)
            operator_demote(through);
        else if (source->operator_us != 0)
            operator_begin_promotion(through);
        source->operator_us = world->now_us + world_chance(world, SEC, 22 * SEC);
    } else if (world->now_us >= source->repair_us) {
        source->repair_us = world->now_us + REPAIR_US;
        if (world->healed || world_permille(world, 500))
            operator_confirm_rewinds(through);
        if (world->healed || world_permille(world, 500))
            operator_order_clones(through);
    }
}

static void source_play(struct world *world, int64_t for_us)
{
    world->end_us = world->now_us + for_us;
    while (world_next(world, world->end_us))
        continue;
}

void source_run(struct world *world)
{
    const struct cluster *cluster = &world->check.reference;
    const int64_t planned_end_us = world->end_us;
    char why[128] = "the demotion does not end";

    source_play(world, world->heal_us + SETTLE_US);
    while (!world->check.failed &&
           (cluster_demotes(cluster) || (cluster_follows(cluster) && !check_at_rest(world, why, sizeof why)))) {
        if (world->now_us > world->heal_us + RESUMES_US)
            check_fail(world, "LIVE", "following does not resume: %s", why);
        source_play(world, SEC);
    }
    if (!world->check.failed && cluster_follows(cluster)) {
        world->heal_us = world->now_us;
        world->source.calm = true;
        operator_begin_promotion(&world->hosts[0]);
        source_play(world, PROMOTE_US);
    }
    if (cluster_follows(cluster))
        check_fail(world, "LIVE", "a healthy standby cluster cannot be promoted");
    /* A cluster that was promoted earlier has as much time to recover from its last fault as in any other run. */
    if (!world->source.calm && world->end_us < planned_end_us)
        world->end_us = planned_end_us;
}
