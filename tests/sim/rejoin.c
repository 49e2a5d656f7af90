/* rejoin.c - see rejoin.h. */
#include "rejoin.h"

#include "reinit.h"
#include "world.h"

#define RUNS_PERMILLE 800
#define PATIENCE_US (2 * SEC) /* of the operator */

void rejoin_draw(struct world *world)
{
    struct profile *profile = &world->profile;

    profile->attended = world->edition >= EDITION_REWINDS && profile->rejoin == REJOIN_CLONE &&
                        profile_permille(world, FAMILY_REWINDS, RUNS_PERMILLE);
    if (profile->attended)
        profile->rejoin = REJOIN_REWIND;
}

enum rejoin rejoin_of(const struct host *host)
{
    return host->cloning ? REJOIN_CLONE : host->world->profile.rejoin;
}

bool rejoin_gets_clones(const struct world *world)
{
    return world->profile.rejoin == REJOIN_CLONE || world->profile.attended;
}

/* -- the judgement ------------------------------------------------------------------------------------------------ */

static bool rejoin_is_written_off(const struct host *host)
{
    const struct member *member = cluster_member(&host->world->check.reference, host->node_id);

    return member && member->written_off && directory_is(host->directory, member->directory);
}

static bool rejoin_has_timeline(const struct world *world, struct wal wal, uint32_t timeline)
{
    int32_t at = wal.branch;

    while (at >= 0 && world->branches[at].timeline != timeline)
        at = world->branches[at].parent;
    return at >= 0;
}

/*
 * Neither histories nor the log's stamps tell this WAL from the primary's (G3.9). Somebody has promoted a server to a
 * number whose winner left no stamp in the log, or a new epoch has accepted a timeline that both have.
 */
static bool rejoin_fork_is_hidden(const struct world *world, struct wal wal, struct wal primary)
{
    const struct cluster *log = &world->check.reference;

    for (int32_t at = wal.branch; at >= 0; at = world->branches[at].parent) {
        const struct branch *branch = &world->branches[at];
        const struct timeline timeline = { branch->timeline };
        const struct known_timeline *given = cluster_known_timeline(log, timeline);
        bool shared = rejoin_has_timeline(world, primary, timeline.no);
        bool own = !wal_holds(world, primary, (struct wal){ at, branch->fork + 1 });
        bool unstamped = given ? given->stamp == 0 : cluster_gave_out(log, timeline);
        if (own && unstamped && (branch->by_hand || (shared && log->epoch != 0 && !given)))
            return true;
        if (shared && !own)
            return cluster_adopted_timeline(log, timeline);
    }
    return false;
}

/*
 * Returns whether this former primary counts as promoted by hand, because the promotion of a standby cluster has
 * replaced the log's record of who owned its timeline. The daemon cannot know better, so it must keep the data.
 */
static bool rejoin_owner_is_forgotten(const struct host *host)
{
    const struct known_timeline *first = &host->world->check.reference.known_timelines[0];

    if (!directory_is_unpermitted(host->directory) || host->server.wal.branch < 0 || first->parent.no != 0)
        return false;
    const struct branch *branch = &host->world->branches[host->server.wal.branch];
    return host->world->check.reference.epoch == 0 && branch->host == host->index &&
           (branch->timeline < first->timeline.no ||
            (branch->timeline == first->timeline.no && first->node_id != host->node_id));
}

/*
 * Returns whether this node rightly keeps its data for an operator (G3.24). The primary has removed the WAL with which
 * the daemons could compare it, and no other standby vouches for the primary. The daemon's word alone excuses nothing.
 */
static bool rejoin_cannot_be_compared(const struct host *host, const struct host *primary)
{
    const struct world *world = host->world;
    const struct server *server = &host->server;

    for (const struct host *other = world->hosts; other < world->hosts + world->profile.data; other++)
        if (other != primary && other->server.receiver.running && other->server.receiver.from == primary->index)
            return false;
    return host->daemon_up && host->manager.report.comparison.doubts_primary && server->present &&
           !server->incomplete && server->wal.end < primary->server.oldest;
}

bool rejoin_is_stranded(const struct host *host)
{
    struct world *world = host->world;
    const struct server *server = &host->server;
    const struct host *primary = world_host(world, world->check.reference.primary.node_id);
    enum rejoin rejoin = rejoin_of(host);

    if (!primary || host == primary || primary->server.state != SERVER_PRIMARY)
        return false;
    if (rejoin_cannot_be_compared(host, primary))
        return true;
    if (rejoin == REJOIN_CLONE)
        return false;
    if (!server->present || server->system != primary->server.system || damage_needs_clone(host))
        return true;
    if (server->incomplete)
        return rejoin == REJOIN_FOLLOW || !server_can_rewind_again(host);
    struct wal belongs = server_needs_wal(host) ? server->needs : server->wal;
    if (server->receiver.running)
        return false;
    if (rejoin_fork_is_hidden(world, belongs, primary->server.wal) || rejoin_owner_is_forgotten(host))
        return true;
    if (wal_holds(world, primary->server.wal, belongs) && !rejoin_is_written_off(host))
        return server->wal.end < primary->server.oldest;
    /* A daemon cannot tell a promotion by hand right after a rewind from a rewind that has not helped. */
    bool again =
        world->branches[belongs.branch].by_hand && token_is(host->copied_under, world->check.reference.primary.token);
    return rejoin == REJOIN_FOLLOW || again;
}

/* -- the operator ------------------------------------------------------------------------------------------------- */

/* The node's data is gone first. */
bool rejoin_clone_by_hand(struct host *host)
{
    struct world *world = host->world;
    const struct host *primary = world_host(world, world->check.reference.primary.node_id);

    if (host == primary || !server_writable(primary) || host->aside.present ||
        !net_open(world, host->index, primary->index, TRAFFIC_WAL))
        return false;
    host_daemon_crash(host);
    server_kill(host, false);
    host->server.incomplete = true;
    host->server.by_rewind = false;
    host->server.wal.branch = -1;
    check_data_lost(host);
    host->cloning = true;
    if (host->up && !host->daemon_up)
        host_daemon_start(host);
    return true;
}

void rejoin_prepare_join(struct host *host)
{
    if (host->data && host->world->profile.attended && !host->server.present)
        host->cloning = true;
}

void rejoin_note_copy(struct host *host)
{
    host->copied_under = host->act.action.token;
    host->cloning = false;
    host->manager.node.rejoin = rejoin_of(host);
}

static bool rejoin_order_clone(struct host *through, struct host *host)
{
    const struct member *member = cluster_member(&through->manager.cluster, host->node_id);

    return member && !reinit_clones(&member->reinit) && reinit_order(through, host, (struct reinit){ 0 }, false);
}

/* No value of `rejoin` repairs a node that cannot be compared, so such a node gets an operator in every profile. */
static bool rejoin_awaits_operator(const struct host *host)
{
    const struct host *primary = world_host(host->world, host->world->check.reference.primary.node_id);

    return (host->world->profile.attended || (primary && rejoin_cannot_be_compared(host, primary))) &&
           rejoin_is_stranded(host);
}

void rejoin_moment(struct world *world)
{
    if (world->story)
        return;
    for (struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        /* A volume that is not mounted comes back, and so does a host that the operator keeps off. */
        if (!rejoin_awaits_operator(host) || host->aside.present || !host->joined ||
            host->epoch != world->check.epoch) {
            host->stranded_us = 0;
            continue;
        }
        if (host->stranded_us == 0)
            host->stranded_us = world->now_us;
        struct host *through = operator_through(world, false);
        if (world->now_us - host->stranded_us < PATIENCE_US || !through || !rejoin_order_clone(through, host))
            continue;
        world_trace(host, "operator: has it cloned");
        check_excuse(host, GAP_STRANDED);
        host->stranded_us = 0;
    }
}
