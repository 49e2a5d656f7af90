/* damage.c - see damage.h. */
#include "world.h"

#define HELD_US (12 * SEC) /* so long replay stands before the damage */
#define LOST_BYTES_MAX 5000

void damage_reveal(struct host *host)
{
    struct damage *damage = &host->world->damage;
    struct server *server = &host->server;
    const uint64_t end = damage->hidden_at;

    if (damage->host != host || end == 0)
        return;
    world_trace(host, "pg: its WAL ends at %" PRIu64 ", and not at %" PRIu64, end, server->wal.end);
    damage->hidden_at = 0;
    damage->had = server->wal;
    server->wal.end = end;
    while (host->world->branches[server->wal.branch].fork >= end)
        server->wal.branch = host->world->branches[server->wal.branch].parent;
    server->replayed = server->replayed < end ? server->replayed : end;
    server->checkpoint = server->checkpoint < end ? server->checkpoint : end;
    server->tail_from = 0;
    server->replay_stuck_until_us = 0;
    stream_end_receiver(host);
}

bool damage_took(const struct host *host, struct wal commit)
{
    return host->world->damage.host == host && wal_holds(host->world, host->world->damage.had, commit);
}

bool damage_needs_clone(const struct host *host)
{
    const struct damage *damage = &host->world->damage;

    return damage->host == host && damage->wrote && directory_is(host->directory, damage->directory);
}

/* Chooses a position below the host's mark. Returns false if its present branch has none. */
static bool damage_begin(struct host *host)
{
    struct world *world = host->world;
    const struct branch *branch = &world->branches[host->server.wal.branch];
    const struct high_water *mark = &host->high_water;
    const uint64_t at = mark->end.lsn.at - (uint64_t)world_chance(world, 1, LOST_BYTES_MAX);

    if (!directory_is(mark->directory, host->directory) || mark->end.timeline.no != branch->timeline ||
        at <= branch->fork)
        return false;
    world_trace(host, "fault: its WAL is damaged at %" PRIu64, at);
    world->damage = (struct damage){
        .host = host,
        .directory = host->directory,
        .wrote = mark->wrote,
        .hidden_at = at,
        .hidden_until_us = world->now_us + HELD_US,
        .had = host->server.wal,
        .ever = world->damage.ever | 1U << host->index,
    };
    check_disturbed(world);
    return true;
}

/* Replay stands before the damage. Then the primary crashes or is lost, or the profile's faults bring a switchover. */
static void damage_hide(struct host *standby, struct host *primary)
{
    struct world *world = standby->world;
    const int64_t next = world_chance(world, 0, 2);

    standby->server.replayed = world->damage.hidden_at;
    standby->server.replay_stuck_until_us = INT64_MAX;
    if (next == 0)
        server_kill(primary, false);
    else if (next == 1)
        fault_lose_hosts(world, 1U << primary->index, true);
}

/* Replaces the lost WAL of a host that is off. In half of the cases, the new WAL has exactly the old length. */
static void damage_rewrite(struct host *host)
{
    struct world *world = host->world;
    struct wal *wal = &host->server.wal;

    wal->branch = wal_branch(world, wal_timeline(world, *wal), wal->branch, wal->end);
    wal->end = world->damage.had.end + (uint64_t)(world_chance(world, 0, 1) * world_chance(world, 1, LOST_BYTES_MAX));
    world->branches[wal->branch].host = host->index;
    world->damage.wrote = true;
    world_trace(host, "fault: it has other WAL up to %" PRIu64, wal->end);
}

void damage_moment(struct world *world)
{
    struct damage *damage = &world->damage;
    char why[128];

    if (!profile_has(world, FAMILY_DAMAGE, false))
        return;
    if (damage->hidden_at != 0 && (world->now_us >= damage->hidden_until_us || world->healed))
        damage_reveal(damage->host);
    if (damage->host && damage_needs_clone(damage->host) && damage->host->server.receiver.running)
        check_fail(world, "G7", "n%u follows with tables that may be ahead of its WAL", damage->host->index + 1);
    if (damage->hidden_at != 0 || world->healed || world->faults_from_us == 0 ||
        world->now_us < world->faults_from_us || !check_at_rest(world, why, sizeof why) ||
        (damage->host && damage_needs_clone(damage->host)) || !world_permille(world, 500))
        return;
    struct host *primary = world_host(world, world->check.reference.primary.node_id);
    struct host *host = &world->hosts[rand_below(&world->rand, world->profile.data)];
    /* With quorum, the primary may have become the only node with the last commits. Then an operator has to decide. */
    bool replaceable = world->check.reference.policy.durability == DURABILITY_STRICT && rejoin_gets_clones(world);
    const bool rewrites = profile_has(world, FAMILY_REWRITES, false);
    if (rewrites && !replaceable)
        return;
    if (world->check.async || (host == primary ? !replaceable : !host->server.receiver.running) || !damage_begin(host))
        return;
    if (host != primary && !rewrites && world_permille(world, 600))
        damage_hide(host, primary);
    else
        fault_lose_hosts(world, world_permille(world, 700) ? UINT32_MAX : 1U << host->index, true);
    if (rewrites && damage->hidden_at == 0)
        damage_rewrite(host);
}
