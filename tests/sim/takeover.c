/* takeover.c - see takeover.h. */
#include "takeover.h"

#include "core/epoch.h"
#include "core/joining/returning.h"
#include "world.h"

#define OPERATOR_PERMILLE 300

bool takeover_is_played(const struct world *world)
{
    return world->story || profile_has(world, FAMILY_TAKEOVER, false);
}

/* A node without data of the cluster is cloned and registered by hand, as its status says. */
bool takeover_awaits(const struct host *host)
{
    const struct server *server = &host->server;
    const struct cluster *cluster = &host->world->check.reference;

    return takeover_is_played(host->world) && epoch_prevails(host->world->check.epoch, host->epoch) &&
           left_find(&cluster->left, host->node_id) &&
           (!host->data || (server->present && !server->incomplete && server->system == cluster->system_identifier));
}

/* By the model's WAL: the node gives up nothing that the operator was not told of (G6.20). */
static void takeover_check_admission(const struct host *host, const struct host *leader, const struct returning *seen)
{
    struct world *world = host->world;
    const struct cluster *cluster = &leader->manager.cluster;
    const struct host *primary = world_host(world, cluster->primary.node_id);
    const struct left_node *row = left_find(&cluster->left, host->node_id);
    bool told = seen->wal.unsure || (row->state == LEFT_TAKEN && row->wal.own_bytes != 0);

    /* The history of a promotion by hand may look like the primary's. */
    if (host->data && !told && primary->server.state == SERVER_PRIMARY &&
        !world->branches[host->server.wal.branch].by_hand && !wal_holds(world, primary->server.wal, host->server.wal))
        check_fail(world, "G4", "n%u joins with WAL that the primary lacks, and no operator was told", host->index + 1);
}

bool takeover_ask(struct host *host)
{
    struct world *world = host->world;
    struct host *leader = operator_through(world, true);
    struct command_join join = { .node_id = host->node_id, .kind = host->data ? NODE_DATA : NODE_WITNESS };
    struct returning seen;
    struct command news;

    if (!leader || !net_open(world, host->index, leader->index, TRAFFIC_PEER) ||
        !net_open(world, leader->index, host->index, TRAFFIC_PEER))
        return false;
    manager_left_behind(&host->manager, host->manager.node.stays);
    host_turn(host);
    if (!returning_describe(&host->manager.node, &seen))
        return false;
    if (world->plant == PLANT_RETURNS_UNSEEN)
        seen.wal.timeline.no = 0;
    const struct cluster *cluster = &leader->manager.cluster;
    const struct report *primary = assessment_report(&leader->manager.leader_plan.members, cluster->primary.node_id);
    (void)text_copy(join.name, sizeof join.name, host->name);
    enum returning_verdict verdict = returning_judge(cluster, primary, &join, &seen, &news);
    if (verdict == RETURNING_NEWS)
        (void)operator_submit(leader, &news);
    if (verdict == RETURNING_NEWS || verdict == RETURNING_WAITS)
        manager_left_behind(&host->manager, false);
    if (verdict == RETURNING_ADMIT)
        takeover_check_admission(host, leader, &seen);
    return verdict == RETURNING_ADMIT;
}

bool takeover_take_back(struct host *through)
{
    const struct cluster *cluster = &through->manager.cluster;
    struct command command = { .kind = COMMAND_TAKE_BACK, .take_back = cluster->left.version };
    char list[RETURNING_TEXT_SIZE];

    returning_list(cluster, list);
    if (list[0])
        world_trace(through, "operator: member take-back");
    return list[0] && operator_submit(through, &command);
}

void takeover_moment(struct world *world)
{
    struct host *through = takeover_is_played(world) ? operator_through(world, false) : NULL;

    if (through && (world->healed || (!world->story && rand_below(&world->anew.rand, 1000) < OPERATOR_PERMILLE)))
        (void)takeover_take_back(through);
}
