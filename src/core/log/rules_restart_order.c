/*
 * rules_restart_order.c - RESTART_ORDER: an operator or a job restarts the PostgreSQL of another host.
 *
 * The agreed state does not change but for the event. The member's daemon restarts its server when it applies the
 * command (manager_apply()), as for an operator on its own host.
 */
#include "core/log/rules.h"

void fields_restart_order(struct walk *walk, struct command *command)
{
    struct command_restart_order *order = &command->restart_order;

    walk_i32(walk, &order->node_id);
    walk_u64(walk, &order->raft_id);
    walk_token(walk, &order->token);
    walk_u64(walk, &order->record_count);
}

enum apply_result rules_restart_order(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_restart_order *order = &command->restart_order;
    const struct member *member = cluster_member(cluster, order->node_id);

    if (!member || member->raft_id != order->raft_id || member->kind != NODE_DATA)
        return rules_refuse(reason, "node %d is not a member with data, or was admitted again", order->node_id);
    if (!token_is(order->token, cluster->token) || !cluster_is_at_rest(cluster))
        return rules_refuse(reason, "a failover or switchover has begun");
    if (cluster_find_record(cluster, order->node_id, RECORD_RESTART_ORDER, order->record_count))
        return APPLY_NOTHING; /* a command that was sent twice makes one restart */
    rules_record(cluster, command, order->node_id, RECORD_RESTART_ORDER,
                 RECORD_RESTART_WORDS " on node \"%s\" (ID: %d)", member->name, member->node_id);
    return APPLY_OK;
}
