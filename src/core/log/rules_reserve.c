/*
 * rules_reserve.c - RESERVE: takes a timeline number out of use that a server has used without an election (G2.3,
 * G3.9).
 */
#include "core/log/rules.h"

void fields_reserve(struct walk *walk, struct command *command)
{
    walk_timeline(walk, &command->reserve.timeline);
    if (walk->format >= 3)
        walk_token(walk, &command->reserve.token);
}

/*
 * The archive has the winner's number already, from a restored copy for example. The winner keeps that number too: if
 * this command comes late, its server may have taken it.
 */
static enum apply_result reserve_for_winner(struct cluster *cluster, const struct command *command, char *reason)
{
    struct primary *primary = &cluster->primary;
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    struct timeline taken = command->reserve.timeline;

    if (primary->phase != PRIMARY_ELECTED || cluster_fenced(cluster) ||
        !token_is(command->reserve.token, primary->token) || !proposer || proposer->node_id != primary->node_id)
        return rules_refuse(reason, "only the elected node can ask for another timeline");
    if (taken.no != primary->timeline.no)
        return APPLY_NOTHING;
    if (!cluster_may_reserve(cluster, cluster->timeline_max))
        return rules_refuse(reason, "no timeline is left after %" PRIu32, cluster->timeline_max.no);
    primary->timeline = rules_give_timeline(cluster, primary->node_id, primary->from_timeline, primary->position);
    rules_record(cluster, command, primary->node_id, RECORD_FOREIGN_TIMELINE,
                 "the archive has a timeline %" PRIu32 " of another server: node %d gets timeline %" PRIu32, taken.no,
                 primary->node_id, primary->timeline.no);
    return APPLY_OK;
}

enum apply_result rules_reserve(struct cluster *cluster, const struct command *command, char *reason)
{
    struct timeline timeline = command->reserve.timeline;

    if (cluster->format >= 3 && command->reserve.token.no != 0)
        return reserve_for_winner(cluster, command, reason);
    if (timeline.no <= cluster->timeline_max.no)
        return APPLY_NOTHING;
    if (!cluster_may_reserve(cluster, timeline))
        return rules_refuse(reason, "timeline %" PRIu32 " is too far beyond timeline %" PRIu32, timeline.no,
                            cluster->timeline_max.no);
    cluster->timeline_max = timeline;
    if (cluster_follows(cluster))
        return APPLY_OK; /* the source has failed over */
    /* Before the first election of a new epoch, this is all the data that is left. It came from another new epoch. */
    if (cluster_awaits_first_election(cluster)) {
        rules_fence_survivor(cluster, command, cluster_member(cluster, cluster->primary.node_id));
        return APPLY_OK;
    }
    rules_record(cluster, command, 0, RECORD_FOREIGN_TIMELINE,
                 "timeline %" PRIu32 " was created by hand: its data does not belong to the cluster", timeline.no);
    return APPLY_OK;
}
