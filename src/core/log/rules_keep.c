/*
 * rules_keep.c - KEEP: the proposer's data directory has confirmed commits that the primary lacks
 * (node/state/confirmed.h).
 *
 * From then on each member's status says so, also while that node is down, until the directory is replaced or elected.
 */
#include "core/log/rules.h"

void fields_keep(struct walk *walk, struct command *command)
{
    walk_directory(walk, &command->keep);
}

enum apply_result rules_keep(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);

    if (!proposer || command->keep.no == 0 || !directory_is(proposer->directory, command->keep) ||
        proposer->node_id == cluster->primary.node_id)
        return rules_refuse(reason, "that is not the data directory of a standby that proposes this");
    if (member_keeps_commits(proposer))
        return APPLY_NOTHING;
    rules_member(cluster, proposer->node_id)->kept = command->keep;
    rules_record(cluster, command, proposer->node_id, RECORD_COMMITS_LOST,
                 "node \"%s\" (ID: %d) " COMMITS_LOST ", and keeps its data", proposer->name, proposer->node_id);
    rules_last_record(cluster)->successful = false;
    return APPLY_OK;
}
