/*
 * misuse.c - the network falls into two or three parts, and an operator runs `rmctl standby promote` on several nodes.
 * The operator switches no host off, does not ask which part has the majority or the newest data, and also promotes
 * nodes that another part has removed. Then the network heals, and one cluster has to be left.
 *
 * The draws of this file have a random source of their own.
 */
#include "misuse.h"

#include "world.h"

#define PROMOTIONS_MAX 4
#define PARTS_MAX 3
#define SHORTEST_US (8 * SEC) /* long enough for a promotion in each part */

void misuse_draw(struct world *world)
{
    struct misuse *misuse = &world->misuse;

    *misuse = (struct misuse){ .acts = false };
    rand_seed(&misuse->rand, world->seed * 0x9e3779b97f4a7c15u + 4);
    misuse->acts = profile_has(world, FAMILY_MISUSE, rand_between(&world->misuse.rand, 0, 1) == 0);
    if (!misuse->acts)
        return;
    world->anew.lost_at_us = 0;
    world->anew.errs = false;
    misuse->split_at_us = rand_between(&world->misuse.rand, 3 * SEC, world->heal_us - 10 * SEC);
    misuse->promotions = (uint32_t)rand_between(&world->misuse.rand, 1, PROMOTIONS_MAX);
}

bool misuse_is_under_way(const struct world *world)
{
    return world->misuse.acts && !world->healed;
}

void misuse_give_up_commits(const struct host *host)
{
    struct world *world = host->world;

    for (uint32_t i = 0; i < world->branch_count; i++) {
        struct branch *branch = &world->branches[i];
        if (!wal_holds(world, host->kept, (struct wal){ (int32_t)i, branch->acked }))
            branch->acked = 0;
        if (!wal_holds(world, host->kept, (struct wal){ (int32_t)i, branch->shown }))
            branch->shown = 0;
    }
}

static void misuse_split_network(struct world *world)
{
    uint32_t parts[HOSTS_MAX];

    check_disturbed(world);
    world->misuse.split_at_us = 0;
    world->misuse.heals_us = rand_between(&world->misuse.rand, world->now_us + SHORTEST_US, world->heal_us);
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        parts[i] = (uint32_t)rand_between(&world->misuse.rand, 1, PARTS_MAX);
        world_trace(&world->hosts[i], "fault: is in part %u of the network", parts[i]);
    }
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        for (uint32_t j = 0; j < world->profile.hosts; j++)
            for (uint32_t traffic = 0; traffic < TRAFFIC_COUNT && parts[i] != parts[j]; traffic++)
                world->cut_until_us[i][j][traffic] = world->misuse.heals_us;
}

void misuse_moment(struct world *world)
{
    struct misuse *misuse = &world->misuse;

    if (!misuse->acts || !world->complete)
        return;
    if (misuse->split_at_us != 0 && world->now_us >= misuse->split_at_us &&
        world->now_us + SHORTEST_US <= world->heal_us)
        misuse_split_network(world);
    if (misuse->split_at_us != 0 || misuse->promotions == 0 || world->now_us >= misuse->heals_us)
        return;
    if (anew_go_on_alone(&world->hosts[rand_between(&world->misuse.rand, 0, world->profile.data - 1)]))
        misuse->promotions--;
}
