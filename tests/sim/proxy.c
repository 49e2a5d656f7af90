/* proxy.c - see proxy.h. */
#include "proxy.h"

#include "core/node/facts/facts.h"
#include "view/proxy_view.h"
#include "view/status.h"
#include "world.h"

static void proxy_check(struct host *host)
{
    struct world *world = host->world;
    struct proxy_sight *sight = &world->proxy.sight;

    for (uint32_t i = 0; i < sight->map.member_count; i++) {
        const int32_t node_id = sight->map.members[i].node_id;
        sight->nodes[i] = (struct proxy_node){ .connectable = true };
        if (node_id == host->node_id)
            sight->nodes[i].claim = world->proxy.claims[host->index];
        if (proxy_route_ends(sight, (struct proxy_choice){ node_id, true }) == (node_id == host->node_id))
            check_fail(world, "PROXY", "n%u is the primary, but sessions for writes are at node %" PRId32,
                       host->index + 1, sight->map.primary);
    }
    if (!status_refuses_clients(&host->manager) && !node_acts(&host->manager.node, ACT_CONFIGURE) &&
        proxy_route_write(sight) != host->node_id)
        check_fail(world, "PROXY", "n%u serves, but new sessions do not get to it", host->index + 1);
}

void proxy_hear(struct host *host)
{
    static struct proxy_map map;
    struct world *world = host->world;
    struct proxy_listener *proxy = &world->proxy;
    const struct cluster *cluster = &host->manager.cluster;
    const struct member *self = cluster_member(cluster, host->node_id);

    if (!self || self->keys.untrusted || host->manager.node.removed)
        return;
    if (proxy->told[host->index] != cluster->version) {
        proxy->told[host->index] = cluster->version;
        proxy_view_map(cluster, &map);
        if (proxy_map_takes(&proxy->sight.map, &map) || world->plant == PLANT_PROXY_TAKES_ANY)
            proxy->sight.map = map;
    }
    if (!cluster_is_primary(cluster, host->node_id))
        return;
    proxy_view_claim(&host->manager, clock_of(host), &proxy->claims[host->index]);
    if (manager_serves_writes(&host->manager, clock_of(host)) && cluster->token.no >= world->check.reference.token.no &&
        cluster->cluster_id == proxy->sight.map.cluster_id && !anew_is_waived(host))
        proxy_check(host);
}
