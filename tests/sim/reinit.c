/* reinit.c - see reinit.h. */
#include "reinit.h"

#include "core/operate/reinit.h"
#include "member/sight.h"
#include "world.h"

#define RUNS_PERMILLE 120

bool reinit_order(struct host *through, const struct host *node, struct reinit order, bool force)
{
    const struct cluster *cluster = &through->manager.cluster;
    const struct member *member = cluster_member(cluster, node->node_id);
    struct command command;

    if (!through->daemon_up || !through->manager.node.hello || !member)
        return false;
    const struct sight sight = manager_sight(&through->manager, clock_of(through));
    return reinit_prepare(&sight, member, order, force, &command) == REINIT_MAY_BEGIN &&
           operator_submit(through, &command);
}

void reinit_moment(struct world *world)
{
    if (!profile_has(world, FAMILY_REINITS, profile_permille(world, FAMILY_REINITS, RUNS_PERMILLE)) ||
        !world->complete || world->healed || world->planned.quiet || !world_permille(world, 100))
        return;
    struct host *through = operator_through(world, false);
    const struct host *node = &world->hosts[rand_below(&world->rand, world->profile.hosts)];
    const struct member *member = through ? cluster_member(&through->manager.cluster, node->node_id) : NULL;
    if (!member)
        return;
    if (reinit_is_open(&member->reinit) && world_permille(world, 300)) {
        struct command cancel = {
            .kind = COMMAND_REINIT,
            .reinit = { member->node_id, member->raft_id, { .at = member->reinit.at, .step = REINIT_FAILED } }
        };
        (void)operator_submit(through, &cancel);
        return;
    }
    struct reinit order = { .task = world_permille(world, 750) ? REINIT_CLONE
                                                               : (enum reinit_task)world_chance(world, 1, 2) };
    if (reinit_order(through, node, order, world_permille(world, 500)))
        world_trace(node, "operator: gives an order, task %d", order.task);
}

void reinit_check_clone(struct host *host)
{
    const struct cluster *cluster = &host->world->check.reference;
    const struct member *member = cluster_member(cluster, host->node_id);
    const struct server *server = &host->server;
    const struct pg_action *action = &host->act.action;

    if (action->order == 0 || !member || server->incomplete || !server->present || host->volume.damaged)
        return;
    if (server->conf_present && server->conf.cloned_for == action->order && !action->discard)
        check_fail(host->world, "G7", "n%u is cloned twice for one order", host->index + 1);
    if (member->reinit.at == action->order && member->reinit.step == REINIT_CHECKED &&
        cluster->policy.durability != DURABILITY_STRICT && !(member->reinit.permits & REINIT_COMMITS_WAIT) &&
        cluster_requires(cluster, member) && server->system != SYSTEM_OTHER)
        check_fail(host->world, "G7", "n%u gives up data that a failover may need", host->index + 1);
}
