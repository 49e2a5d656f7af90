/*
 * replication.c - members that differ in how they replicate: `nosync`, delayed and cascaded ones. A seed draws them,
 * and an operator changes them while the cluster runs (MEMBER_SET).
 *
 * All draws of this file have a random source of their own.
 */
#include "fault.h"
#include "world.h"

#define LONG_MS 60000
#define GIVES_UP_US (12 * SEC) /* an operator waits so long before a delayed standby may become primary */

static uint32_t replication_below(struct world *world, uint32_t limit)
{
    return (uint32_t)rand_below(&world->replication_rand, limit);
}

static bool replication_varies(const struct world *world)
{
    return profile_has(world, FAMILY_REPLICATION, profile_permille(world, FAMILY_REPLICATION, 750));
}

/* Is added to each delay. */
static uint32_t replication_long_ms(const struct world *world)
{
    return profile_has(world, FAMILY_LONG_DELAYS, profile_permille(world, FAMILY_LONG_DELAYS, 150)) ? LONG_MS : 0;
}

/* Two data nodes are never delayed. */
void replication_draw(struct world *world)
{
    struct profile *profile = &world->profile;
    uint32_t prompt = profile->data;

    if (!replication_varies(world))
        return;
    rand_seed(&world->replication_rand, world->seed * 0x9e3779b97f4a7c15u + 2);
    for (uint32_t i = 0; i < profile->data; i++) {
        struct replication *replication = &profile->replication[i];
        replication->nosync = replication_below(world, 1000) < 200;
        if (prompt > 2 && replication_below(world, 1000) < 300) {
            replication->apply_delay_ms = 100 + replication_below(world, 6000) + replication_long_ms(world);
            prompt--;
        }
        if (profile->data > 2 && replication_below(world, 1000) < 250)
            replication->upstream = 1 + (int32_t)replication_below(world, profile->data);
    }
    for (uint32_t i = 0; i < profile->data; i++) {
        profile->barred[i] = replication_below(world, 1000) < 150;
        profile->manual[i] = replication_below(world, 1000) < 100;
    }
}

bool replication_set(struct world *world, const struct member *member, uint32_t which, struct replication wanted)
{
    struct host *through = operator_through(world, false);
    struct command command = { .kind = COMMAND_MEMBER_SET,
                               .member_set = { .node_id = member->node_id,
                                               .raft_id = member->raft_id,
                                               .set_version = member->set_version,
                                               .which = which,
                                               .replication = wanted } };

    return through && operator_submit(through, &command);
}

/* Only a standby has the data, or is left, that may not become primary. An operator permits it. */
static void replication_permit_all(struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    struct host *through = operator_through(world, false);

    for (uint32_t i = 0; i < reference->member_count && through; i++) {
        const struct member *member = &reference->members[i];
        if (member->replication.apply_delay_ms != 0)
            (void)replication_set(world, member, MEMBER_SET_APPLY_DELAY, (struct replication){ 0 });
        if (member->kind == NODE_DATA && (member->priority == 0 || member->manual)) {
            struct command command = { .kind = COMMAND_MEMBER_SET,
                                       .member_set = { .node_id = member->node_id,
                                                       .raft_id = member->raft_id,
                                                       .set_version = member->set_version,
                                                       .which = MEMBER_SET_PRIORITY | MEMBER_SET_FAILOVER,
                                                       .priority = 100 } };
            if (world->seed % 2 == 0)
                command =
                    (struct command){ .kind = COMMAND_NOMINATE, .nominate = { member->node_id, reference->token } };
            (void)operator_submit(through, &command);
        }
    }
}

static bool replication_has_no_candidate(struct world *world)
{
    const struct host *leader = operator_through(world, true);
    enum why why = leader ? leader->manager.leader_plan.why : WHY_NOTHING;

    if (why != WHY_COPY_WAL_FIRST && why != WHY_NO_CANDIDATE)
        world->no_candidate_us = 0;
    else if (world->no_candidate_us == 0)
        world->no_candidate_us = world->now_us;
    return world->no_candidate_us != 0 && world->now_us - world->no_candidate_us > GIVES_UP_US;
}

void replication_moment(struct world *world)
{
    const struct cluster *reference = &world->check.reference;
    uint32_t prompt = 0;

    if (!replication_varies(world))
        return;
    if (replication_has_no_candidate(world)) {
        replication_permit_all(world);
        return;
    }
    if (!world->complete || world->healed || world->planned.quiet || replication_below(world, 1000) >= 20)
        return;
    const struct member *member = &reference->members[replication_below(world, reference->member_count)];
    struct replication wanted = { .nosync = !member->replication.nosync };
    for (uint32_t i = 0; i < reference->member_count; i++)
        prompt += reference->members[i].kind == NODE_DATA && reference->members[i].replication.apply_delay_ms == 0;
    if (member->replication.apply_delay_ms == 0 && prompt > 2)
        wanted.apply_delay_ms = 100 + replication_below(world, 3000) + replication_long_ms(world);
    static const uint32_t settings[] = { MEMBER_SET_NOSYNC, MEMBER_SET_APPLY_DELAY, MEMBER_SET_UPSTREAM };
    if (member->replication.upstream == 0)
        wanted.upstream = 1 + (int32_t)replication_below(world, world->profile.data);
    if (replication_below(world, 3) == 0)
        (void)replication_set(world, member, MEMBER_SET_VOTE,
                              (struct replication){ .vote = replication_below(world, VOTE_LEARNER + 1) });
    else if (member->kind == NODE_DATA)
        (void)replication_set(world, member, settings[replication_below(world, ARRAY_LEN(settings))], wanted);
}
