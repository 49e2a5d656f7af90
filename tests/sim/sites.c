/*
 * sites.c - hosts at several locations. A seed draws them, and whole locations lose their power or their network.
 *
 * All draws of this file have a random source of their own.
 */
#include "core/settings/settings.h"
#include "fault.h"
#include "world.h"

#define SITES_MAX 3
#define FARTHEST_MS 150  /* one way, as between continents */
#define LOSS_PERMILLE 40 /* of the operator's moments: about once in 10 s */
#define CHANGE_PERMILLE 20

static uint32_t sites_below(struct world *world, uint32_t limit)
{
    return (uint32_t)rand_below(&world->sites_rand, limit);
}

static bool sites_are_several(const struct world *world)
{
    return profile_has(world, FAMILY_SITES, profile_permille(world, FAMILY_SITES, 650));
}

void sites_set_distance(struct profile *profile, uint32_t one, uint32_t other, int64_t distance_us)
{
    profile->distance_us[one][other] = profile->distance_us[other][one] = distance_us;
    if (distance_us > profile->farthest_us)
        profile->farthest_us = distance_us;
}

/*
 * The locations lie up to FARTHEST_MS apart, and the settings that have to do with time are the defaults: they must be
 * enough for such distances.
 */
static void sites_draw_distances(struct world *world, const uint32_t sites[HOSTS_MAX])
{
    struct profile *profile = &world->profile;
    int64_t apart_us[SITES_MAX][SITES_MAX] = { 0 };
    struct policy usual;

    for (uint32_t i = 0; i < SITES_MAX; i++)
        for (uint32_t j = 0; j < i; j++)
            apart_us[i][j] = apart_us[j][i] = sites_below(world, FARTHEST_MS + 1) * MS;
    for (uint32_t i = 0; i < profile->hosts; i++)
        for (uint32_t j = 0; j < profile->hosts; j++)
            sites_set_distance(profile, i, j, apart_us[sites[i]][sites[j]]);
    settings_policy_init(&usual);
    profile->policy.failure_timeout_ms = usual.failure_timeout_ms;
    profile->policy.lease_ttl_ms = usual.lease_ttl_ms;
    profile->policy.guard_kill_time_ms = usual.guard_kill_time_ms;
    profile->policy.raft_election_timeout_ms = usual.raft_election_timeout_ms;
    profile->policy.raft_heartbeat_ms = usual.raft_heartbeat_ms;
}

int64_t sites_delay(struct world *world, uint32_t from, uint32_t to)
{
    int64_t distance_us = world->profile.distance_us[from][to];

    return distance_us == 0 || world->story ? distance_us
                                            : distance_us + sites_below(world, (uint32_t)distance_us / 10);
}

void sites_draw(struct world *world)
{
    static const char *const names[SITES_MAX] = { "north", "south", "west" };
    uint32_t sites[HOSTS_MAX];

    if (!sites_are_several(world))
        return;
    rand_seed(&world->sites_rand, world->seed * 0x9e3779b97f4a7c15u + 3);
    uint32_t count = 2 + sites_below(world, SITES_MAX - 1);
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        sites[i] = sites_below(world, count);
        (void)text_copy(world->profile.locations[i], NAME_SIZE, names[sites[i]]);
    }
    world->profile.policy.synchronous_locations = sites_below(world, 2);
    if (sites_below(world, 2))
        sites_draw_distances(world, sites);
}

/* An operator changes synchronous_locations. */
static void sites_change_policy(struct world *world)
{
    struct host *through = operator_through(world, false);

    if (!through)
        return;
    const struct cluster *cluster = &through->manager.cluster;
    struct command command = { .kind = COMMAND_POLICY,
                               .policy = { .policy = cluster->policy, .policy_version = cluster->policy_version } };
    command.policy.policy.synchronous_locations =
        cluster->policy.synchronous_locations == SYNCHRONOUS_ANY ? SYNCHRONOUS_OTHER : SYNCHRONOUS_ANY;
    (void)operator_submit(through, &command);
}

uint32_t sites_find_hosts(const struct world *world, uint32_t host)
{
    uint32_t hosts = 0;

    for (uint32_t i = 0; i < world->profile.hosts; i++)
        hosts |= (uint32_t)(strcmp(world->profile.locations[i], world->profile.locations[host]) == 0) << i;
    return hosts;
}

void sites_moment(struct world *world)
{
    if (!sites_are_several(world) || world->healed || world->faults_from_us == 0 ||
        world->now_us < world->faults_from_us)
        return;
    if (sites_below(world, 1000) < CHANGE_PERMILLE)
        sites_change_policy(world);
    if (sites_below(world, 1000) >= LOSS_PERMILLE)
        return;
    uint32_t host = sites_below(world, world->profile.hosts);
    bool power = sites_below(world, 2);
    world_trace(&world->hosts[host], "fault: its location loses its %s", power ? "power" : "network");
    fault_lose_hosts(world, sites_find_hosts(world, host), power);
}
