/*
 * removal.c - an operator removes members at random moments, whether they are up or down, and lets them join again some
 * time later. One seed in five has such an operator. Members of an older epoch are removed members, too.
 */
#include "fault.h"
#include "world.h"

#define REMOVALS_EVERY 5
#define BACK_AFTER_US (18 * SEC) /* after all repairs, at the latest: the run must end with all members */

/* All other members that the host knows are off for good. */
static bool removal_is_deserted(const struct host *host, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct host *other = world_host(host->world, cluster->members[i].node_id);
        if (other != host && !other->held)
            return false;
    }
    return host->world->healed;
}

/*
 * As live_keep_peers() does, a daemon calls its fellow members, and those that it left behind in another epoch. A node
 * that was admitted and has no log yet calls no member, and a deserted one reaches none. There the operator helps
 * (docs/guarantees.md, Known gaps).
 */
static bool removal_calls(const struct host *host, const struct host *other)
{
    const struct cluster *cluster = manager_known_cluster(&host->manager);

    return cluster->cluster_id == 0 || (host->left_behind >> other->index & 1) ||
           cluster_member(cluster, other->node_id) || removal_is_deserted(host, cluster);
}

void removal_leave_members(struct host *host, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        host->left_behind |= 1u << world_host(host->world, cluster->members[i].node_id)->index;
}

/* A member that has applied the removal answers the host's connections. Then the daemon starts without Raft. */
static bool removal_is_told(struct host *host)
{
    struct world *world = host->world;

    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct host *other = &world->hosts[i];
        if (other != host && other->daemon_up && !other->removed && !host_frozen(other) &&
            net_open(world, host->index, i, TRAFFIC_PEER) && net_open(world, i, host->index, TRAFFIC_PEER) &&
            (removal_calls(host, other) || removal_calls(other, host)) &&
            host_admit(other, host, host->raft.raft_id, false).expelled) {
            host->spared = host_admit(other, host, host->raft.raft_id, false).stays;
            return true;
        }
    }
    return false;
}

void removal_visit_host(struct host *host)
{
    struct world *world = host->world;

    if (!host->daemon_up || host_frozen(host) || world->now_us < host->paused_until_us)
        return;
    if (!host->removed && removal_is_told(host)) {
        world_trace(host, "was removed");
        manager_removed(&host->manager);
        host_daemon_crash(host);
        host->removed = true;
        host_daemon_start(host);
        host->returns_us = world->now_us + world_chance(world, SEC, 6 * SEC);
        if (host->returns_us > world->heal_us + BACK_AFTER_US)
            host->returns_us = world->heal_us + BACK_AFTER_US;
    } else if (host->removed && (takeover_awaits(host) ? takeover_ask(host)
                                                       : world->now_us >= host->returns_us &&
                                                             (host->spared || !server_runs(&host->server)))) {
        world_trace(host, "joins again");
        host_daemon_crash(host);
        host->removed = false;
        host->wiped_raft_id = host->raft.raft_id;
        host->raft.exists = host->joined = false;
    }
}

static void removal_ask(struct world *world)
{
    const struct host *host = &world->hosts[rand_below(&world->rand, world->profile.hosts)];
    struct host *through = operator_through(world, false);
    const struct member *member = cluster_member(&world->check.reference, host->node_id);

    if (!through || !member || !member->registered)
        return;
    struct command command = { .kind = COMMAND_REMOVE,
                               .remove = { member->node_id, member->raft_id, .finish = false } };
    (void)operator_submit(through, &command);
}

void removal_moment(struct world *world)
{
    bool asks = profile_has(world, FAMILY_REMOVALS, world->seed % REMOVALS_EVERY == 0) && world->complete &&
                !world->planned.quiet;

    if (!asks && world->check.epoch == 0 && world->advice.commands == 0)
        return;
    if (asks && !world->healed && world->check.reference.member_count == world->profile.hosts &&
        world_permille(world, 150))
        removal_ask(world);
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        removal_visit_host(&world->hosts[i]);
}
