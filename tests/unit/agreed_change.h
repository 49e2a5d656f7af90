/* agreed_change.h - the steps of an upgrade or a restore as valid commands. See agreed.h. */
#ifndef RAFTMGR_TEST_AGREED_CHANGE_H
#define RAFTMGR_TEST_AGREED_CHANGE_H

#include "agreed_steps.h"
#include "core/log/generation.h"

#define AGREED_NEW_SYSTEM 0x6161
#define AGREED_SEAL 5000
#define AGREED_BASE 3000

static inline struct command agreed_change(const struct cluster *cluster, enum change_step step)
{
    struct command command = agreed_by(cluster, W, COMMAND_CHANGE);

    command.change = (struct command_change){ .step = step, .phase_at = cluster->change.phase_at };
    return command;
}

/* The primary makes an upgrade, and B a restore. without: 0 leaves nobody out. */
static inline struct command agreed_open(const struct cluster *cluster, struct change_wish wish, int32_t without)
{
    struct command command = agreed_change(cluster, CHANGE_OPEN);

    command.change.wish = wish;
    command.change.maker = wish.kind == CHANGE_UPGRADE ? cluster->primary.node_id : B;
    command.change.without[0] = without;
    command.change.without_count = without != 0;
    return command;
}

/* COMMIT names the primary's node, and requires no standby. */
static inline struct command agreed_advance(const struct cluster *cluster, enum advance_step step)
{
    struct command command = agreed_by(cluster, W, COMMAND_ADVANCE);

    command.advance = (struct command_advance){
        .step = step,
        .phase_at = cluster->change.phase_at,
        .token = cluster->token,
        .stopped_start_no = cluster_member(cluster, cluster->primary.node_id)->start_no,
        .seal = { cluster->primary.timeline, { AGREED_SEAL } },
        .first = cluster->primary.node_id,
        .reason = "test",
    };
    return command;
}

/* The task has succeeded, for the open change or else for the present generation. */
static inline struct command agreed_part(const struct cluster *cluster, int32_t node_id, enum work_task task)
{
    const struct change *change = &cluster->change;
    bool upgrade = change->wish.kind == CHANGE_UPGRADE;
    struct command command = agreed_by(cluster, node_id, COMMAND_PART);

    command.part.task = task;
    command.part.step = (change_is_open(change) && task <= WORK_BUILD) || task == WORK_DISCARD
                            ? change->phase_at
                            : cluster->generation.change_at;
    command.part.result.has_candidate = true;
    command.part.result.made = (struct made){ .id = change->phase_at,
                                              .system_identifier = upgrade ? AGREED_NEW_SYSTEM : AGREED_SYSTEM,
                                              .major = 18,
                                              .base = { { upgrade ? 1 : 2 }, { AGREED_BASE } } };
    return command;
}

/* The next command of an undisturbed change, up to its COMMIT. */
static inline struct command agreed_change_next(const struct cluster *cluster)
{
    const struct change *change = &cluster->change;
    const struct member *unchecked = change_find_unchecked(cluster);
    const struct member *unbuilt = change_find_unbuilt(cluster);

    if (change_is_held(cluster))
        return agreed_change(cluster, CHANGE_GO);
    if (change->phase == PHASE_CHECKING && unchecked)
        return agreed_part(cluster, unchecked->node_id, WORK_CHECK);
    if (change->phase == PHASE_FETCHING || change->phase == PHASE_MAKING)
        return agreed_part(cluster, change->maker, change->phase == PHASE_FETCHING ? WORK_FETCH : WORK_MAKE);
    if (change->phase == PHASE_BUILDING && unbuilt)
        return agreed_part(cluster, unbuilt->node_id, WORK_BUILD);
    if (change->sealed)
        return agreed_advance(cluster, ADVANCE_COMMIT);
    return agreed_advance(cluster, change->phase == PHASE_STOPPING ? ADVANCE_SEAL : ADVANCE_STOP);
}

#endif
