/* check_source.c - the checker G11: the invariants of a standby cluster. See source.h. */
#include "world.h"

#define STOPPED_WITHIN_US (5 * SEC)

static bool check_follows(const struct world *world)
{
    return world->check.reference.operation.kind == OPERATION_FOLLOW;
}

static bool check_contains(const struct world *world, struct wal holder, struct wal what)
{
    return wal_common(world, holder, what) == what.end;
}

bool source_node_is_consistent(const struct host *host)
{
    return host->server.present && !host->server.incomplete && !server_needs_wal(host);
}

bool source_feeds_all(const struct world *world)
{
    const struct following *following = &world->check.reference.following;
    const struct server *source = &world->hosts[SOURCE_INDEX].server;

    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++)
        if (!host->server.receiver.running || host->server.receiver.from != SOURCE_INDEX ||
            !stream_is_close(world, host->server.wal.end, source->wal.end) ||
            host->manager.report.source.state != FOLLOW_STREAMING ||
            reinit_is_open(&cluster_member(&world->check.reference, host->node_id)->reinit))
            return false;
    return source->state == SERVER_PRIMARY && !following->hold.on && following->repairing == 0;
}

/* -- G11.1: no writer -- */

void check_source_writer(const struct host *host)
{
    if (check_follows(host->world) && !check_is_excused(host) &&
        host->world->profile.policy.fence_wait != FENCE_WAIT_NONE)
        check_fail(host->world, "G11", "%s is a primary in a standby cluster", host->name);
}

void check_source_promoted(struct world *world)
{
    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        int64_t *since_us = &world->source.followers[host->index].promoted_us;
        const bool watched = host->daemon_up && host->manager.node.hello && !host_frozen(host) &&
                             world->now_us >= host->paused_until_us && world->now_us >= host->server.hung_until_us;
        if (!check_follows(world) || !watched || host->server.state != SERVER_PRIMARY || !host->server.by_hand)
            *since_us = 0;
        else if (*since_us == 0)
            *since_us = world->now_us;
        else if (world->now_us - *since_us > STOPPED_WITHIN_US)
            check_fail(world, "G11", "%s was promoted by hand, and its daemon lets it run", host->name);
    }
}

/* From here on, check_source_copy() guards the cluster's commits, because an operator may give them up. */
static void check_demotion(struct world *world, struct lsn checkpoint)
{
    const struct host *old = world_host(world, world->check.reference.primary.node_id);
    const struct wal wal = old->server.wal;
    struct wal lost;

    if (server_writable(old) || wal.end != checkpoint.at + CHECKPOINT_RECORD ||
        world->branches[wal.branch].shutdown_end != wal.end ||
        (!world->check.async && !wal_holds_all_acked(world, wal, &lost)))
        check_fail(world, "G11", "the checkpoint of the demotion is not the end of the cluster's commits");
    for (struct branch *branch = world->branches; branch < world->branches + world->branch_count; branch++)
        branch->acked = branch->shown = branch->shown_orderly = 0;
    source_succeed(world, wal);
}

/* -- G11.2 to G11.4: the copy stays -- */

void check_source_attach(const struct host *host)
{
    const struct server *source = &host->world->hosts[SOURCE_INDEX].server;

    host->world->source.followers[host->index].consented_wal.end = 0;
    if (!check_contains(host->world, source->wal, host->server.wal))
        check_fail(host->world, "G11", "%s connects to a source that lacks some of its WAL", host->name);
}

static void check_unasked_loss(const struct host *host)
{
    struct world *world = host->world;
    const struct wal wal = host->server.wal;
    const struct wal shown = world->source.followers[host->index].shown;
    const uint64_t fork = wal_common(world, shown, wal);

    if (fork == wal.end)
        return;
    if (wal.end - fork > world->check.reference.policy.maximum_lag_on_failover_bytes)
        check_fail(world, "G11", "%s gives up %" PRIu64 " bytes unasked", host->name, wal.end - fork);
    if (source_opening(world, shown, fork) >= AFTER_SNAPSHOT)
        check_fail(world, "G11", "%s follows a restore of the source unasked", host->name);
    for (struct wal part = wal; part.end > fork;) {
        const struct branch *branch = &world->branches[part.branch];
        if (branch->host != SOURCE_INDEX && branch->fork < part.end)
            check_fail(world, "G11", "%s gives up WAL of its own cluster unasked", host->name);
        part = (struct wal){ branch->parent, branch->fork };
    }
}

/* A frozen primary may acknowledge an old commit after the demotion. The operator gives that up with the other WAL. */
static void check_give_up_late_acks(struct world *world, struct wal wal, struct wal kept)
{
    for (uint32_t i = 0; i < world->branch_count; i++) {
        const struct wal commit = { (int32_t)i, world->branches[i].acked };
        if (wal_holds(world, wal, commit) && !wal_holds(world, kept, commit))
            world->branches[i].acked = 0;
    }
}

void check_source_copy(const struct host *host)
{
    struct world *world = host->world;
    const struct follower_fake *follower = &world->source.followers[host->index];
    bool remains = false;

    if (host->act.action.conf.upstream != UPSTREAM_SOURCE || !source_node_is_consistent(host))
        return;
    for (const struct host *other = world->hosts; other < world->hosts + world->profile.data; other++)
        remains = remains || (other != host && source_node_is_consistent(other));
    if (!remains && !world->branches[host->server.wal.branch].by_hand)
        check_fail(world, "G11", "%s gives up the last copy that could be promoted", host->name);
    const bool same_wal = follower->consented_wal.branch == host->server.wal.branch &&
                          follower->consented_wal.end == host->server.wal.end;
    if (host->act.action.order == 0 && !same_wal &&
        (follower->consented.no == 0 || !directory_is(follower->consented, host->act.action.directory)))
        check_unasked_loss(host);
    else
        check_give_up_late_acks(world, host->server.wal, follower->shown);
    if (world_permille(world, 100))
        world->source.event_us = world->now_us;
}

/* -- G11.5 and G11.6: the promotion -- */

static void check_planned(struct world *world, struct wal kept)
{
    struct source_fake *source = &world->source;
    const struct branch *last = &world->branches[kept.branch];

    if (last->host != SOURCE_INDEX || last->shutdown_end != kept.end)
        check_fail(world, "G11", "a planned promotion does not end with a shutdown checkpoint of the source");
    if (source->hidden_us < source->held_us && world->hosts[SOURCE_INDEX].server.state == SERVER_PRIMARY)
        check_fail(world, "G11", "a planned promotion passes although the source answers as a primary");
    /* The operator who has named that checkpoint keeps the source from writing again. */
    if (world->hosts[SOURCE_INDEX].server.state == SERVER_PRIMARY)
        (void)source_stop(world, 0);
    source->retired = true;
}

static void check_take_over(struct world *world, const struct command_take_over *take_over)
{
    struct source_fake *source = &world->source;
    const struct wal kept = world_host(world, take_over->node_id)->server.wal;
    const uint32_t skipped = take_over->forced ? FORCED_SKIP : 0;

    if (!token_is(source->promote.token, take_over->token) || kept.branch < 0 || world->branches[kept.branch].by_hand) {
        check_fail(world, "G11", "n%d takes over without an operator, or without the source's data",
                   take_over->node_id);
        return;
    }
    for (const struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        if ((source->promote.given_up >> host->index & 1) && !source->calm)
            continue;
        if (!check_contains(world, kept, host->server.wal))
            check_fail(world, "G11", "the promotion loses WAL of %s, and the operator was not told", host->name);
        if (world->check.reference.primary.timeline.no <= wal_timeline(world, host->server.wal) + skipped)
            check_fail(world, "G11", "the promotion takes a timeline that the source may take too");
    }
    if (!take_over->forced)
        check_planned(world, kept);
    source->kept = kept;
    source->promote.until_us = 0;
}

void check_source_kept(const struct host *host)
{
    struct world *world = host->world;
    struct wal *kept = &world->source.kept;

    if (kept->end == 0 || check_contains(world, host->server.wal, *kept))
        return;
    if (wal_fork_is_hidden(world, host->server.wal, *kept) && (world->source.promote.given_up >> host->index & 1))
        check_excuse(host, GAP_OTHER_SNAPSHOT);
    else
        check_fail(world, "G11", "%s is primary, and lacks WAL that the promotion has kept", host->name);
    kept->end = 0;
}

void check_source_command(struct world *world, const struct command *command)
{
    if (command->kind == COMMAND_TAKE_OVER)
        check_take_over(world, &command->take_over);
    else if (command->kind == COMMAND_FOLLOW && command->follow.step == STEP_SEAL)
        check_demotion(world, command->follow.checkpoint);
    else if (command->kind == COMMAND_FOLLOW && command->follow.step == STEP_HOLD)
        world->source.held_us = world->now_us;
}
