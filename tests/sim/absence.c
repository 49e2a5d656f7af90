/* absence.c - see absence.h. */
#include "world.h"

#define OWN_SEEDS 8U /* one seed in so many has absences often */

static bool absence_is_frequent(const struct world *world)
{
    return profile_has(world, FAMILY_ABSENCES, world->seed % OWN_SEEDS == 5);
}

bool absence_is_due(struct world *world)
{
    return absence_is_frequent(world) && world_permille(world, 400);
}

bool absence_drawn(struct host *host)
{
    return absence_is_frequent(host->world) || world_permille(host->world, 400);
}

void absence_stop_daemon(struct host *host, uint32_t restart_ms, int64_t back_after_us)
{
    world_trace(host, "daemon is told to end");
    host->absence.leaves = true;
    host->absence.back_after_us = back_after_us;
    manager_leave(&host->manager, restart_ms, clock_of(host));
    if (!absence_ends_daemon(host))
        host_turn(host);
}

bool absence_ends_daemon(struct host *host)
{
    int64_t back_after_us = host->absence.back_after_us;

    if (!host->absence.leaves || !manager_may_end(&host->manager, clock_of(host)))
        return false;
    manager_farewell(&host->manager, clock_of(host));
    host_daemon_crash(host);
    if (back_after_us != 0)
        world_put(host, AT_DAEMON, back_after_us, 0, 0);
    return true;
}

bool absence_waits_for_disk(const struct host *host)
{
    return host->world->now_us < host->absence.disk_until_us;
}

bool absence_handles(const struct host *host, const struct moment *moment)
{
    return absence_waits_for_disk(host) && (moment->kind == AT_MESSAGE || moment->kind == AT_TIMER);
}

void absence_knock(void *ctx, const char *conninfo, int64_t timeout_us)
{
    struct host *host = ctx;
    struct world *world = host->world;
    const struct host *primary = world_host(world, host->manager.cluster.primary.node_id);

    assert(primary && strcmp(primary->conninfo, conninfo) == 0);
    int64_t takes_us = MS + 4 * world->profile.distance_us[host->index][primary->index];
    bool answered = primary->up && !host_frozen(primary) && server_runs(&primary->server) &&
                    server_listening(primary) == LISTENING_YES && takes_us < timeout_us &&
                    net_open(world, host->index, primary->index, TRAFFIC_WAL) &&
                    net_open(world, primary->index, host->index, TRAFFIC_WAL);
    world_put(host, AT_KNOCKED, answered ? takes_us : timeout_us, answered, 0);
}

static void absence_connect(struct host *host, const char *conninfo, int64_t timeout_us, enum moment_kind result)
{
    struct world *world = host->world;
    const struct host *other = world->hosts;

    while (other < world->hosts + world->profile.hosts - 1 && strcmp(other->conninfo, conninfo) != 0)
        other++;
    bool open = other->up && server_runs(&other->server) && server_listening(other) == LISTENING_YES &&
                net_open(world, host->index, other->index, TRAFFIC_WAL) &&
                net_open(world, other->index, host->index, TRAFFIC_WAL);
    world_put(host, result, open ? MS + 2 * world->profile.distance_us[host->index][other->index] : timeout_us, open,
              0);
}

void absence_try_port(void *ctx, const char *conninfo, int64_t timeout_us)
{
    absence_connect(ctx, conninfo, timeout_us, AT_TRIED_PORT);
}

/* The time limit is the connect_timeout of conninfo_for_program(). */
void absence_try_upstream(void *ctx, const char *conninfo)
{
    absence_connect(ctx, conninfo, 5 * SEC, AT_TRIED_WAL);
}
