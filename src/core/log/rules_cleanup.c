/*
 * rules_cleanup.c - CLEANUP: an operator has deleted rows of repmgr.monitoring_history.
 *
 * The rows are not part of the agreed state. The command only makes the event, which all that show events read here.
 */
#include "core/log/rules.h"

void fields_cleanup(struct walk *walk, struct command *command)
{
    struct command_cleanup *cleanup = &command->cleanup;

    walk_i32(walk, &cleanup->standby_id);
    walk_i32(walk, &cleanup->keep_days);
    walk_u64(walk, &cleanup->record_count);
}

enum apply_result rules_cleanup(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_cleanup *cleanup = &command->cleanup;
    const struct member *member = cluster_member_by_raft(cluster, command->raft_id);
    char node[32] = "";
    char kept[64] = "";

    if (!member)
        return rules_refuse(reason, "raft id %" PRIu64 " is not a member", command->raft_id);
    if (cluster_find_record(cluster, member->node_id, RECORD_CLUSTER_CLEANUP, cleanup->record_count))
        return APPLY_NOTHING; /* a command that was sent twice makes one event */
    if (cleanup->standby_id)
        (void)snprintf(node, sizeof node, " for node %" PRId32, cleanup->standby_id);
    if (cleanup->keep_days)
        (void)snprintf(kept, sizeof kept, "; records newer than %" PRId32 " day(s) retained", cleanup->keep_days);
    rules_record(cluster, command, member->node_id, RECORD_CLUSTER_CLEANUP, "%smonitoring records deleted%s%s",
                 cleanup->keep_days ? "" : "all ", node, kept);
    return APPLY_OK;
}
