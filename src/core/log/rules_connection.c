/*
 * rules_connection.c - CONNECTION: a standby has lost its replication connection, or has it again.
 *
 * The command only makes an event. The log remembers the last one, so that a new Raft leader does not repeat it. As in
 * repmgr, the event belongs to the primary's node.
 */
#include "core/log/rules.h"

void fields_connection(struct walk *walk, struct command *command)
{
    walk_i32(walk, &command->connection.node_id);
    walk_bool(walk, &command->connection.disconnected);
    walk_u64(walk, &command->connection.record_count);
}

enum apply_result rules_connection(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_connection *connection = &command->connection;
    struct member *member = rules_member(cluster, connection->node_id);

    if (!member || member->kind != NODE_DATA)
        return rules_refuse(reason, "node %d is not a data node", connection->node_id);
    if (member->disconnected == connection->disconnected || connection->record_count != cluster->record_count)
        return APPLY_NOTHING;
    member->disconnected = connection->disconnected;
    rules_record(cluster, command, cluster->primary.node_id,
                 member->disconnected ? RECORD_CHILD_NODE_DISCONNECT : RECORD_CHILD_NODE_RECONNECT,
                 "standby node \"%s\" (ID: %d) has %s", member->name, member->node_id,
                 member->disconnected ? "disconnected" : "reconnected");
    return APPLY_OK;
}
