/* agreed_members.h - what operators do with members. See agreed_steps.h. */
#ifndef RAFTMGR_TEST_AGREED_MEMBERS_H
#define RAFTMGR_TEST_AGREED_MEMBERS_H

#include "agreed_steps.h"

/* Begins or finishes the removal of a member. */
static inline struct command agreed_remove(const struct cluster *cluster, int32_t node_id, bool finish)
{
    struct command command = agreed_by(cluster, node_id == C ? A : C, COMMAND_REMOVE);
    const struct member *member = cluster_member(cluster, node_id);

    command.remove = (struct command_remove){ node_id, member ? member->raft_id : 0, finish };
    return command;
}

/* An operator at W sets the priority of a member. */
static inline struct command agreed_member_set(const struct cluster *cluster, int32_t node_id, int32_t priority)
{
    struct command command = agreed_by(cluster, W, COMMAND_MEMBER_SET);
    const struct member *member = cluster_member(cluster, node_id);

    command.member_set = (struct command_member_set){ .node_id = node_id,
                                                      .raft_id = member ? member->raft_id : 0,
                                                      .set_version = member ? member->set_version : 0,
                                                      .which = MEMBER_SET_PRIORITY,
                                                      .priority = priority };
    return command;
}

/* An operator at A has deleted the monitoring records of a member that are older than a day. */
static inline struct command agreed_cleanup(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_by(cluster, A, COMMAND_CLEANUP);

    command.cleanup = (struct command_cleanup){ node_id, 1, cluster->record_count };
    return command;
}

static inline struct command agreed_connection(const struct cluster *cluster, int32_t node_id, bool disconnected)
{
    struct command command = agreed_by(cluster, A, COMMAND_CONNECTION);

    command.connection = (struct command_connection){ node_id, disconnected, cluster->record_count };
    return command;
}

static inline struct command agreed_keep(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_by(cluster, node_id, COMMAND_KEEP);

    command.keep = cluster_member(cluster, node_id)->directory;
    return command;
}

/* An operator at A restarts the server of a member. */
static inline struct command agreed_restart_order(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_by(cluster, A, COMMAND_RESTART_ORDER);
    const struct member *member = cluster_member(cluster, node_id);

    command.restart_order =
        (struct command_restart_order){ node_id, member ? member->raft_id : 0, cluster->token, cluster->record_count };
    return command;
}

#endif
