/*
 * membership.c - the leader's care for the voters and for the Raft group.
 *
 * votes.h finds the change of the voters that is due. A member becomes a voter of the Raft group first, and then gets
 * its vote in the members table, which counts for leases and fences. When it loses the vote, the order is reversed. So
 * each voter of the table has a vote in the Raft group.
 */
#include "core/leader/leader.h"
#include "core/leader/votes.h"

bool leader_voters_settled(const struct cluster *cluster, const struct assessment *members)
{
    const struct report *report = assessment_report(members, cluster->primary.node_id);

    if (cluster_follows(cluster))
        return cluster_is_at_rest(cluster); /* no lease rests on the voters */
    return cluster->operation.kind == OPERATION_NONE && report && report->lease_valid &&
           report->lease_config == cluster->config_version && cluster->lease_max_ms <= cluster->policy.lease_ttl_ms;
}

/*
 * An operator may remove a member just after another voter was lost, while that one's last report still counts. So this
 * member's vote stays until most of the other voters have applied the newest entry: they were well after the removal
 * began.
 */
static bool removal_needs_vote(const struct leader_turn *turn, const struct member *leaving)
{
    const struct cluster *cluster = turn->cluster;
    uint32_t others = 0, well = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        if (!cluster->members[i].voter || &cluster->members[i] == leaving)
            continue;
        others++;
        well += report && report->applied >= cluster->version;
    }
    return well <= others / 2;
}

/*
 * Returns whether a vote of this learner would count for the log and for the primary's lease. Otherwise it would only
 * raise the majority, and could put it out of reach.
 */
static bool learner_could_vote(const struct leader_turn *turn, uint32_t index)
{
    const struct assessment *members = &turn->plan->members;
    const struct assessed *primary = assessment_member(members, turn->cluster->primary.node_id);

    return !members->members[index].lacks_log &&
           (!primary || cluster_follows(turn->cluster) ||
            assessment_has_link(members, index, (uint32_t)(primary - members->members)));
}

static struct votes_change find_vote_change(const struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    uint32_t here = 0, gone = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        int64_t since_us = turn->view->absent_since_us[i];
        here |= (uint32_t)(report && report->hello && (cluster->members[i].voter || learner_could_vote(turn, i))) << i;
        gone |= (uint32_t)(since_us != 0 &&
                           turn->now_us - since_us >= (int64_t)cluster->policy.voter_replace_after_ms * 1000)
                << i;
    }
    struct votes_change change = votes_find_change(cluster, here & ~gone, gone);
    const struct member *member = cluster_member(cluster, change.node_id);
    bool waits = member && member->being_removed && !change.votes && removal_needs_vote(turn, member);
    return waits ? (struct votes_change){ 0 } : change;
}

bool leader_has_spare_vote(const struct leader_turn *turn)
{
    if (cluster_voters(turn->cluster) % 2 != 0 || !leader_voters_settled(turn->cluster, &turn->plan->members))
        return false;
    struct votes_change change = find_vote_change(turn);
    return change.node_id != 0 && !change.votes;
}

static void change_raft(struct leader_turn *turn, const struct member *member, uint64_t raft_id, enum raft_role role)
{
    turn->plan->raft_change = raft_id;
    turn->plan->raft_role = role;
    if (member)
        (void)text_copy(turn->plan->raft_address, sizeof turn->plan->raft_address, member->address);
    leader_because(turn, WHY_MEMBERSHIP, NULL);
}

/*
 * This leader has no vote in the members table any more, and has to lose its vote in the Raft group. Another voter
 * takes the leadership and makes the change. A leader that removed its own vote could crash before another voter has
 * the entry. Then the voters of its log and those of the other logs would wait for each other.
 */
static bool leave_leadership(struct leader_turn *turn)
{
    if (turn->now_us - turn->view->transfer_at_us < leader_failure_us(turn))
        return false;
    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct member *member = &turn->cluster->members[i];
        if (!member_may_lead(member) || !turn->plan->members.members[i].report ||
            member->raft_id == turn->view->raft_id)
            continue;
        turn->plan->transfer_to = member->raft_id;
        leader_because(turn, WHY_MEMBERSHIP, NULL);
        return true;
    }
    return false;
}

/*
 * Changes one server of Raft's configuration if it differs from the members table. True if it did. The positions count
 * Raft's servers first, then the members: a node that returns under a new raft id has the address of its old one, which
 * must be removed first.
 */
static bool raft_align_server(struct leader_turn *turn, uint32_t position, const struct votes_change *change)
{
    const struct raft_status *raft = &turn->view->raft;

    if (position < raft->server_count) {
        uint64_t raft_id = raft->servers[position].raft_id;
        if (cluster_member_by_raft(turn->cluster, raft_id) || raft_id == turn->view->raft_id)
            return false;
        change_raft(turn, NULL, raft_id, RAFT_ROLE_NONE);
        return true;
    }
    const struct member *member = &turn->cluster->members[position - raft->server_count];
    enum raft_role role = leader_raft_role(turn, member->raft_id);
    bool votes = member->voter || (change && change->votes && change->node_id == member->node_id);
    enum raft_role wanted = votes ? RAFT_ROLE_VOTER : RAFT_ROLE_LEARNER;
    if (role == RAFT_ROLE_NONE || role == RAFT_ROLE_SPARE)
        wanted = RAFT_ROLE_LEARNER;
    else if (!change || role == wanted)
        return false;
    if (wanted == RAFT_ROLE_LEARNER && member->raft_id == turn->view->raft_id)
        return leave_leadership(turn);
    change_raft(turn, member, member->raft_id, wanted);
    return true;
}

static uint32_t raft_find_position(const struct leader_turn *turn, uint64_t raft_id)
{
    const struct raft_status *raft = &turn->view->raft;
    uint32_t i = 0;

    for (; i < raft->server_count; i++)
        if (raft->servers[i].raft_id == raft_id && !cluster_member_by_raft(turn->cluster, raft_id))
            return i;
    for (i = 0; i < turn->cluster->member_count; i++)
        if (turn->cluster->members[i].raft_id == raft_id)
            return raft->server_count + i;
    return raft->server_count + turn->cluster->member_count - 1;
}

/*
 * Keeps Raft's servers in line with the members table and the change that is due. `change` is NULL while no vote may
 * change. If Raft refuses a change, or the change fails, the leader goes on with its other duties, and tries the other
 * servers first.
 */
static bool keep_raft(struct leader_turn *turn, const struct votes_change *change)
{
    const struct asked_change *asked = &turn->view->asked;
    uint32_t count = turn->view->raft.server_count + turn->cluster->member_count;
    uint32_t first = 0;

    if (asked->raft_id != 0 && leader_raft_role(turn, asked->raft_id) != asked->role) {
        if (turn->now_us - asked->at_us < leader_failure_us(turn))
            return false;
        first = raft_find_position(turn, asked->raft_id) + 1;
    }
    for (uint32_t i = 0; i < count; i++)
        if (raft_align_server(turn, (first + i) % count, change))
            return true;
    return false;
}

void leader_keep_servers(struct leader_turn *turn)
{
    if (!turn->view->raft.changing)
        (void)keep_raft(turn, NULL);
}

bool leader_keep_members(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    bool settled = leader_voters_settled(cluster, &turn->plan->members);
    struct votes_change change = settled ? find_vote_change(turn) : (struct votes_change){ 0 };
    const struct member *member = cluster_member(cluster, change.node_id);

    if (turn->view->raft.changing)
        return false;
    if (keep_raft(turn, settled ? &change : NULL))
        return true;
    if (!member || (change.votes && leader_raft_role(turn, member->raft_id) != RAFT_ROLE_VOTER))
        return false;
    leader_propose(turn, COMMAND_VOTER)->voter =
        (struct command_voter){ member->node_id, change.votes, cluster->config_version };
    leader_because(turn, WHY_MEMBERSHIP, NULL);
    return true;
}
