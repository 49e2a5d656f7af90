/* leadership.c - moves the Raft leadership to a member that is better placed, or that may decide (G6.2). */
#include "core/leader/care/care.h"

/*
 * This member could lead too: it is a voter, it reports, it has kept up with the log, and it sees signs of the primary.
 */
static bool may_lead_too(const struct leader_turn *turn, uint32_t index)
{
    const struct member *member = &turn->cluster->members[index];
    const struct report *report = turn->plan->members.members[index].report;

    return report && member_may_lead(member) && !member->being_removed && member->node_id != turn->view->node_id &&
           report->hello && report->primary_seen_us >= 0 && report->primary_seen_us <= leader_failure_us(turn) &&
           report->applied + 16 >= turn->cluster->version;
}

/*
 * Moves the leadership away from the primary's host, so that losing this host does not cost a Raft election as well.
 * The best leader is a witness: its host never becomes the primary's, and has no PostgreSQL to run.
 */
bool leader_move_leadership(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct member *own = cluster_member(cluster, turn->view->node_id);
    bool on_primary = cluster->primary.node_id == turn->view->node_id;
    uint64_t witness = 0, other = 0;

    /* With an even number of voters, a change of the voters is under way. */
    if (!own || own->kind == NODE_WITNESS || turn->view->raft.changing || cluster_voters(cluster) % 2 == 0 ||
        turn->now_us - turn->view->transfer_at_us < (3 * leader_failure_us(turn) << turn->view->transfers))
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        uint64_t *best = member->kind == NODE_WITNESS ? &witness : &other;
        if (*best == 0 && may_lead_too(turn, i))
            *best = member->raft_id;
    }
    if (witness == 0 && (other == 0 || !on_primary))
        return false;
    turn->plan->transfer_to = witness != 0 ? witness : other;
    leader_because(turn, WHY_HAND_OVER, NULL);
    return true;
}

/*
 * Hands the leadership over if this leader may not decide: it was admitted again under another raft id, or its HELLO is
 * not committed. Otherwise its heartbeats would keep the other members from leading for ever (G6). A node that is no
 * member receives no reports. Without reports, one voter after the other is tried.
 */
void leader_give_away(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct leader_view *view = turn->view;
    bool member = cluster_member_by_raft(cluster, view->raft_id) != NULL;
    uint64_t next = 0;

    leader_because(turn, member ? WHY_STARTING : WHY_LEADER_NOT_MEMBER, NULL);
    if ((member && turn->now_us - view->leader_since_us <= leader_failure_us(turn)) || view->raft.changing ||
        turn->now_us - view->transfer_at_us < leader_failure_us(turn))
        return;
    uint32_t first = (uint32_t)((uint64_t)turn->now_us / (uint64_t)leader_failure_us(turn) % cluster->member_count);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t index = (first + i) % cluster->member_count;
        const struct member *other = &cluster->members[index];
        if (!member_may_lead(other) || other->raft_id == view->raft_id ||
            leader_raft_role(turn, other->raft_id) != RAFT_ROLE_VOTER)
            continue;
        if (next == 0 || turn->plan->members.members[index].report)
            next = other->raft_id;
        if (turn->plan->members.members[index].report)
            break;
    }
    turn->plan->transfer_to = next;
}
