/*
 * twins.c - two timelines get the same number, and begin at the same position (R36).
 *
 * The primary crashes. Somebody promotes a standby whose daemon is away, sees that the cluster has another primary, and
 * makes a standby of it again. So that daemon never sees its server as a primary.
 */
#include "world.h"

#define NOTICES_US (300 * MS) /* the primary's daemon, later than the promotion */
#define AWAY_US (5 * SEC)

void twins_moment(struct world *world)
{
    char why[128];

    if (!profile_has(world, FAMILY_TWINS, false) || !world->complete)
        return;
    for (struct host *host = world->hosts; host < world->hosts + world->profile.data; host++) {
        if (host->server.state != SERVER_PRIMARY || !host->server.by_hand)
            continue;
        world_trace(host, "somebody makes a standby of it again");
        server_kill(host, false);
        server_restore_signal(host);
        server_start(host, false);
    }
    struct host *primary = world_host(world, world->check.reference.primary.node_id);
    struct host *standby = &world->hosts[rand_below(&world->rand, world->profile.data)];
    if (world->now_us + AWAY_US > world->heal_us || standby == primary || !check_at_rest(world, why, sizeof why))
        return;
    world_trace(standby, "fault: the primary crashes, and this server is promoted by hand");
    check_disturbed(world);
    primary->paused_until_us = world->now_us + NOTICES_US;
    standby->paused_until_us = world->now_us + AWAY_US;
    server_kill(primary, false);
    server_promote(standby, true);
}
