/*
 * removal.c - takes a member out of the cluster that an operator has asked to remove (core/log/rules_removal.c).
 *
 * The steps, one in each turn: no durability requirement names the member any more (sync_set_wanted() leaves it out),
 * it loses its vote (votes.h), it leaves the Raft group, and it is taken out of the members table. The order matters.
 * An entry of the log that says "removed" is newer than the change of the Raft group. So a daemon that reads it may end
 * its part in Raft at once: no majority needs it any more (R42).
 */
#include "core/leader/leader.h"

static bool removal_leave_raft(struct leader_turn *turn, const struct member *member)
{
    const struct asked_change *asked = &turn->view->asked;

    /* Raft has refused this change, or it failed. The leader goes on with its other duties meanwhile. */
    if (asked->raft_id == member->raft_id && asked->role == RAFT_ROLE_NONE &&
        turn->now_us - asked->at_us < leader_failure_us(turn))
        return false;
    /* After the removal an even number of voters would wait for a member that is away. */
    if (leader_has_spare_vote(turn))
        return false;
    turn->plan->raft_change = member->raft_id;
    turn->plan->raft_role = RAFT_ROLE_NONE;
    leader_because(turn, WHY_REMOVAL, member->name);
    return true;
}

/* leader_keep_members() and leader_keep_requirements() take the duties away. */
static bool removal_has_no_duties(const struct leader_turn *turn, const struct member *member)
{
    return member->being_removed && !turn->view->raft.changing && !cluster_requires(turn->cluster, member) &&
           !member->voter && leader_raft_role(turn, member->raft_id) != RAFT_ROLE_VOTER;
}

bool leader_finish_removals(struct leader_turn *turn)
{
    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct member *member = &turn->cluster->members[i];
        if (!removal_has_no_duties(turn, member) || leader_raft_role(turn, member->raft_id) != RAFT_ROLE_NONE)
            continue;
        leader_propose(turn, COMMAND_REMOVE)->remove =
            (struct command_remove){ member->node_id, member->raft_id, .finish = true };
        return true;
    }
    return false;
}

bool leader_remove_members(struct leader_turn *turn)
{
    if (leader_finish_removals(turn)) {
        leader_because(turn, WHY_REMOVAL, NULL);
        return true;
    }
    for (uint32_t i = 0; i < turn->cluster->member_count; i++)
        if (removal_has_no_duties(turn, &turn->cluster->members[i]) &&
            removal_leave_raft(turn, &turn->cluster->members[i]))
            return true;
    return false;
}
