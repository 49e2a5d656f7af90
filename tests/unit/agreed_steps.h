/*
 * agreed_steps.h - the steps of a cluster as valid commands: requirements, failover, switchover, pause. See agreed.h.
 */
#ifndef RAFTMGR_TEST_AGREED_STEPS_H
#define RAFTMGR_TEST_AGREED_STEPS_H

#include "agreed.h"

/* The set whose k directories are named by their nodes, ended by 0. */
static inline struct requirement agreed_requirement(uint32_t k, const int32_t *nodes)
{
    struct requirement requirement = { .k = k };

    while (*nodes)
        requirement.directories[requirement.count++] = agreed_directory(*nodes++);
    return requirement;
}
#define REQUIREMENT(k, ...) agreed_requirement(k, (const int32_t[]){ __VA_ARGS__, 0 })

/* The node has lost its state directory and is admitted anew, in its own place. */
static inline struct command agreed_rejoin(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_join(cluster, node_id);

    command.join.force = true;
    return command;
}

static inline struct command agreed_add(const struct cluster *cluster, struct requirement requirement)
{
    struct command command = agreed_by(cluster, A, COMMAND_ADD);

    command.add = (struct command_add){ cluster->token, requirement };
    return command;
}

static inline struct command agreed_end(const struct cluster *cluster)
{
    struct command command = agreed_by(cluster, A, COMMAND_END);

    command.end = (struct command_end){ cluster->token, cluster->requirement_version };
    return command;
}

/* A, the primary, with B, C and the witness, under {B, C; k} standing alone. */
static inline void agreed_four(struct cluster *cluster, uint32_t k)
{
    struct command command;

    agreed_found(cluster);
    agreed_grow(cluster, B);
    agreed_grow(cluster, C);
    agreed_grow(cluster, W);
    if (k == 0)
        return;
    command = agreed_add(cluster, REQUIREMENT(k, B, C));
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
    command = agreed_end(cluster);
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
}

static inline struct command agreed_fence(const struct cluster *cluster)
{
    struct command command = agreed_by(cluster, W, COMMAND_FENCE);

    command.fence.token = cluster->primary.token;
    (void)text_copy(command.fence.reason, sizeof command.fence.reason, "test");
    return command;
}

static inline void agreed_do_fence(struct cluster *cluster)
{
    struct command command = agreed_fence(cluster);

    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
}

/* Elects under the present fence, with this requirement. */
static inline struct command agreed_elect(const struct cluster *cluster, int32_t node_id,
                                          struct requirement requirement)
{
    struct command command = agreed_by(cluster, W, COMMAND_ELECT);

    command.elect = (struct command_elect){
        .node_id = node_id,
        .directory = cluster_member(cluster, node_id)->directory,
        .token = cluster->token,
        .requirement_version = cluster->requirement_version,
        .timeline = cluster->primary.timeline,
        .position = { 1000 },
        .requirement = requirement,
    };
    return command;
}

/* An operator's override about this node's data. The operator was shown that the reporting nodes have WAL up to `kept`.
 */
static inline struct command agreed_override(const struct cluster *cluster, enum command_kind kind, int32_t node_id,
                                             uint64_t kept)
{
    struct command command = agreed_by(cluster, W, kind);

    command.override = (struct command_override){
        .node_id = node_id,
        .directory = cluster_member(cluster, node_id)->directory,
        .token = cluster->token,
        .requirement_version = cluster->requirement_version,
        .timeline = { AGREED_TIMELINE },
        .position = { kept },
        .loss = "loss",
    };
    return command;
}

static inline struct command agreed_host_off(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_by(cluster, W, COMMAND_HOST_OFF);

    command.host_off = (struct command_host_off){ node_id, cluster->token, cluster_member(cluster, node_id)->start_no };
    return command;
}

static inline struct command agreed_promoted(const struct cluster *cluster)
{
    struct command command = agreed_by(cluster, cluster->primary.node_id, COMMAND_PROMOTED);

    command.promoted = (struct command_promoted){ cluster->token, cluster->primary.timeline, { 1000 }, 0 };
    return command;
}

static inline struct command agreed_switchover(const struct cluster *cluster, int32_t to)
{
    struct command command = agreed_by(cluster, W, COMMAND_SWITCHOVER);

    command.switchover = (struct command_switchover){ .node_id = to, .token = cluster->token, .timeout_ms = 30000 };
    return command;
}

/* The old primary's node refuses the open switchover. */
static inline struct command agreed_call_off(const struct cluster *cluster)
{
    struct command command = agreed_by(cluster, cluster->primary.node_id, COMMAND_CALL_OFF);

    command.call_off = (struct command_call_off){ cluster->operation.at, "test" };
    return command;
}

/* Elects under the open switchover. The old primary has stopped since its daemon's last start. */
static inline struct command agreed_elect_over(const struct cluster *cluster, int32_t node_id,
                                               struct requirement requirement)
{
    struct command command = agreed_elect(cluster, node_id, requirement);

    command.elect.token.no = cluster->token.no + 1;
    command.elect.stopped_start_no = cluster_member(cluster, cluster->operation.from)->start_no;
    return command;
}

static inline struct command agreed_pause(const struct cluster *cluster, int32_t by, enum pause_state state)
{
    struct command command = agreed_by(cluster, by, COMMAND_PAUSE);

    command.pause = (struct command_pause){ state, cluster->pause_version, cluster->token };
    return command;
}

/* The primary's server is down, and its daemon has not restarted since it reported this. */
static inline struct command agreed_restart(const struct cluster *cluster)
{
    struct command command = agreed_by(cluster, W, COMMAND_RESTART);

    command.restart = (struct command_restart){
        .node_id = cluster->primary.node_id,
        .directory = cluster->primary.directory,
        .token = cluster->token,
        .permitted_at = cluster->primary.permitted_at,
        .start_no = cluster_member(cluster, cluster->primary.node_id)->start_no,
    };
    return command;
}

static inline struct command agreed_reserve(const struct cluster *cluster, int32_t by, uint32_t timeline)
{
    struct command command = agreed_by(cluster, by, COMMAND_RESERVE);

    command.reserve.timeline.no = timeline;
    return command;
}

/* One more timeline, given to this node; begin 0: it has not reported. */
static inline void agreed_give(struct cluster *cluster, int32_t node_id, uint64_t begin)
{
    cluster->timeline_max.no += 2;
    cluster->known_timelines[cluster->known_timeline_count++] = (struct known_timeline){
        .timeline = cluster->timeline_max, .node_id = node_id, .parent = { AGREED_TIMELINE }, .begin = { begin }
    };
}

#endif
