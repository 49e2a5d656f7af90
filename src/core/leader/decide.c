/*
 * decide.c - what the Raft leader proposes: the order of its rules. Read it from leader_decide() at the end upwards.
 *
 * The leader uses a report only while it is recent and comes from the present start of the sender's daemon. A decision
 * takes effect only as a committed command that cluster_apply() accepts. The leader proposes one decision at a time.
 * Then it waits until the applied state shows the decision, or PROPOSAL_PATIENCE_US has passed.
 */
#include "core/leader/decide.h"

#include "core/leader/care/care.h"
#include "core/leader/leader.h"

#define PROPOSAL_PATIENCE_US 1000000

static void leader_idle(struct leader_turn *turn)
{
    assert(turn->cluster->operation.kind == OPERATION_NONE && !cluster_fenced(turn->cluster));
    if (turn->cluster->pause == PAUSE_ON) {
        if (!leader_restart_paused(turn) && !leader_remove_members(turn) && !leader_keep_members(turn) &&
            !leader_keep_requirements(turn) && !leader_raise_format(turn))
            leader_because(turn, WHY_PAUSED, NULL);
        return;
    }
    if (leader_watch_primary(turn) || leader_remove_members(turn) || leader_keep_members(turn) ||
        leader_lower_lease_max(turn) || leader_keep_requirements(turn) || leader_raise_format(turn) ||
        leader_move_leadership(turn))
        return;
    leader_because(turn, leader_explain_signs(turn), NULL);
}

static void leader_idle_following(struct leader_turn *turn)
{
    if (!leader_follow(turn) && !leader_remove_members(turn) && !leader_keep_members(turn) &&
        !leader_raise_format(turn))
        leader_because(turn, WHY_CLUSTER_FOLLOWS, NULL);
}

static void leader_operate(struct leader_turn *turn)
{
    if (turn->cluster->operation.kind == OPERATION_FAILOVER)
        leader_failover(turn);
    else if (turn->cluster->operation.kind == OPERATION_SWITCHOVER)
        leader_switchover(turn);
    else if (cluster_follows(turn->cluster))
        leader_idle_following(turn);
    else
        leader_idle(turn);
    if (wait_of_why(turn->plan->why) == WAIT_SWITCHOVER)
        (void)leader_wait(
            turn, wait_since(WAIT_SWITCHOVER, &turn->cluster->policy,
                             turn->view->operation_since_us + turn->cluster->operation.timeout_ms * INT64_C(1000)));
}

/*
 * The state does not show the last proposal yet, and its time is not over. A refused proposal changes the version, too.
 * After one refusal the next proposal is made at once. After several refusals of one kind the leader waits, so that it
 * does not repeat them at the speed of the log.
 */
static bool proposal_open(const struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;
    bool again =
        view->refused > 1 && turn->plan->command_count > 0 && turn->plan->commands[0].kind == view->proposed_kind;

    return view->proposed_at_us != 0 && (view->proposed_version == turn->cluster->version || again) &&
           turn->now_us - view->proposed_at_us < PROPOSAL_PATIENCE_US;
}

static void leader_pace_proposals(struct leader_turn *turn)
{
    if (!proposal_open(turn))
        return;
    /* A standby that copied WAL beyond the elected position would need a rewind (see also G3.16). */
    if (turn->view->proposed_kind == COMMAND_ELECT)
        turn->plan->fetch = (struct fetch){ 0 };
    turn->plan->command_count = 0;
    turn->plan->wake_at_us = turn->view->proposed_at_us + PROPOSAL_PATIENCE_US;
}

/* Returns whether this member leads, and knows the present state (G2.4, G1.9). Otherwise the plan says why not. */
static bool leader_may_decide(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct leader_view *view = turn->view;

    if (!view->raft.leader) {
        leader_because(turn, WHY_FOLLOWER, NULL);
    } else if (cluster->cluster_id == 0) {
        leader_because(turn, WHY_NOT_FOUNDED, NULL);
    } else if (!view->hello || (cluster_distrusts(cluster, view->raft_id) && !view->imagines)) {
        leader_give_away(turn);
    } else if (alone_must_wait(&view->alone, cluster, view->node_id, turn->now_us)) {
        const struct member *missing =
            alone_find_missing(&view->alone, cluster, view->node_id, view->peers, turn->now_us);
        /* The other node may have lost its log. It can only report once Raft has a server for it. */
        leader_keep_servers(turn);
        leader_because(turn, WHY_ALONE, missing ? missing->name : NULL);
    } else {
        return true;
    }
    return false;
}

void leader_decide(const struct cluster *cluster, const struct leader_view *view, int64_t now_us,
                   struct leader_plan *plan)
{
    struct leader_turn turn = { .cluster = cluster, .view = view, .now_us = now_us, .plan = plan };

    memset(plan, 0, offsetof(struct leader_plan, commands));
    plan->wake_at_us = now_us + 1000000;
    assess(cluster, view->peers, &plan->members);
    if (view->raft.leader && leader_convert(&turn)) {
        leader_pace_proposals(&turn);
        return;
    }
    if (!leader_may_decide(&turn))
        return;
    plan->replaceable = leader_can_replace(&turn);
    /* A node that has joined again during this failover can only report once Raft has a server for it. */
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].start_no == 0 && cluster_readmits_in_failover(cluster, &cluster->members[i]))
            leader_keep_servers(&turn);
    if (!leader_change(&turn))
        leader_operate(&turn);
    /* A member that has left the Raft group never reports again, and a node with the only vote may wait for it. */
    if (cluster->operation.kind != OPERATION_NONE && plan->command_count == 0)
        (void)leader_finish_removals(&turn);
    if (cluster->operation.kind == OPERATION_NONE)
        leader_record_connections(&turn);
    leader_pace_proposals(&turn);
}
