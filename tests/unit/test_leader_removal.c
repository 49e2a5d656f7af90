/*
 * test_leader_removal.c - the steps by which the Raft leader removes a member. Each test applies the leader's proposals
 * and its changes of the Raft group at once, and looks at their order. R42.
 */
#include "agreed_members.h"
#include "leader_views.h"

#define STEPS_MAX 20

static struct bench bench;
static int32_t silent;  /* this member does not report */
static char steps[256]; /* what the leader did, in words */

/* All members report, W leads, and the primary has taken part in the last change. */
static void settle(void)
{
    const struct cluster *cluster = &bench.cluster;

    memset(bench.view.peers, 0, sizeof bench.view.peers);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].node_id != silent)
            report(&bench, cluster->members[i].node_id)->receiver_streaming = true;
    struct report *primary = &bench.reports[index_of(&bench, A)];
    primary->pg_state = PG_PRIMARY;
    primary->receiver_streaming = primary->following = false;
    primary->lease_valid = true;
    primary->lease_config = cluster->config_version;
    primary->requirement_settled = cluster->requirement_version;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].node_id == B || (cluster->members[i].node_id == C && silent != C)) {
            uint32_t no = primary->walsender_count++;
            primary->walsenders[no].node_id = cluster->members[i].node_id;
            primary->walsenders[no].streaming = true;
            primary->walsenders[no].flushed = primary->end;
        }
    bench.view.proposed_at_us = 0;
    bench.view.primary_seen_us = NOW - 100;
}

static void begin(int32_t leader, int32_t removed)
{
    agreed_four(&bench.cluster, 1);
    bench.view = (struct leader_view){ .node_id = leader, .raft_id = cluster_member(&bench.cluster, leader)->raft_id };
    lead(&bench, NOW - 100 * SECOND);
    steps[0] = '\0';
    silent = 0;
    ACCEPTED(&bench.cluster, agreed_remove(&bench.cluster, removed, false));
    settle();
}

static void note_step(const char *step)
{
    size_t used = strlen(steps);

    (void)snprintf(steps + used, sizeof steps - used, "%s%s", used ? ", " : "", step);
}

static void change_raft(uint64_t raft_id, enum raft_role role)
{
    struct raft_status *raft = &bench.view.raft;
    uint32_t i = 0;

    while (raft->servers[i].raft_id != raft_id)
        i++;
    raft->servers[i].role = role;
    if (role == RAFT_ROLE_NONE)
        raft->servers[i] = raft->servers[--raft->server_count];
}

/* Lets the leader decide and all of it happen. False: it is content. */
static bool make_step(void)
{
    struct leader_plan *plan = &bench.plan;

    settle();
    leader_decide(&bench.cluster, &bench.view, NOW, plan);
    if (plan->transfer_to != 0) {
        note_step("transfer");
        return false;
    }
    if (plan->raft_change != 0) {
        note_step(plan->raft_role == RAFT_ROLE_NONE ? "leave raft" : "learner");
        change_raft(plan->raft_change, plan->raft_role);
        return true;
    }
    if (plan->command_count == 0)
        return false;
    struct command command = plan->commands[0];
    command.raft_id = bench.view.raft_id;
    command.start_no = 1;
    note_step(command_name(command.kind));
    CU_ASSERT_EQUAL_FATAL(agreed_apply(&bench.cluster, &command), APPLY_OK);
    return true;
}

static void a_member_leaves_raft_before_the_table(void)
{
    begin(W, B);
    for (int i = 0; i < STEPS_MAX && make_step(); i++)
        continue;
    CU_ASSERT_STRING_EQUAL(steps, "voter, learner, add, end, leave raft, remove");
    CU_ASSERT_PTR_NULL(cluster_member(&bench.cluster, B));
    CU_ASSERT(bench.cluster.requirements[0].count == 1 && bench.view.raft.server_count == 3);
    begin(A, W);
    for (int i = 0; i < STEPS_MAX && cluster_member(&bench.cluster, W) && make_step(); i++)
        continue;
    CU_ASSERT_STRING_EQUAL(steps, "voter, learner, leave raft, remove");
}

/* C has no vote, and has just gone down. Two voters would need both their hosts, so the primary alone votes. */
static void a_removal_waits_for_no_successor(void)
{
    begin(A, W);
    ACCEPTED(&bench.cluster, agreed_voter(&bench.cluster, C, false));
    change_raft(cluster_member(&bench.cluster, C)->raft_id, RAFT_ROLE_LEARNER);
    silent = C;
    alone_make_sure(&bench.view.alone, &bench.cluster, NOW);
    for (int i = 0; i < STEPS_MAX && make_step(); i++)
        continue;
    CU_ASSERT_PTR_NULL(cluster_member(&bench.cluster, W));
    CU_ASSERT(cluster_voters(&bench.cluster) == 1 && cluster_member(&bench.cluster, A)->voter);
}

static void a_leader_does_not_remove_itself(void)
{
    begin(W, W);
    while (make_step())
        continue;
    CU_ASSERT_STRING_EQUAL(steps, "voter, transfer");
}

/* R11: the next change of the voters waits for a renewal by the last one. */
static void a_vote_goes_only_when_voters_are_settled(void)
{
    begin(A, W);
    bench.reports[index_of(&bench, A)].lease_config--;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 && bench.plan.raft_change == 0);
}

/* Another voter was lost just before the removal: its last report still counts, but it has not applied the removal. */
static void a_vote_stays_until_the_others_are_well(void)
{
    begin(A, B);
    for (uint32_t i = 0; i < bench.cluster.member_count; i++)
        if (bench.cluster.members[i].node_id != A)
            bench.reports[i].applied--;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 || bench.plan.commands[0].kind != COMMAND_VOTER);
    for (uint32_t i = 0; i < bench.cluster.member_count; i++)
        bench.reports[i].applied = bench.cluster.version;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_VOTER);
}

/* Raft may refuse the change for a while. The leader asks again, and does other things meanwhile. */
static void a_refused_change_is_repeated_later(void)
{
    begin(A, W);
    CU_ASSERT(make_step());
    settle();
    bench.view.asked = (struct asked_change){ cluster_member(&bench.cluster, W)->raft_id, RAFT_ROLE_NONE, NOW - 1000 };
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 && bench.plan.raft_change == 0);
    bench.view.asked.at_us = NOW - 10 * SECOND;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.raft_change, bench.view.asked.raft_id);
}

/* It can report no more, and the node with the only vote may wait for its report. */
static void a_failover_does_not_stop_the_last_step(void)
{
    begin(W, C);
    ACCEPTED(&bench.cluster, agreed_voter(&bench.cluster, C, false));
    ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(1, B)));
    ACCEPTED(&bench.cluster, agreed_end(&bench.cluster));
    agreed_do_fence(&bench.cluster);
    settle();
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 || bench.plan.commands[0].kind != COMMAND_REMOVE);
    change_raft(cluster_member(&bench.cluster, C)->raft_id, RAFT_ROLE_NONE);
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_REMOVE);
}

static const struct unit_test tests[] = {
    { "a member leaves Raft before the members table", a_member_leaves_raft_before_the_table },
    { "a removal does not wait for a member that could take the vote", a_removal_waits_for_no_successor },
    { "a leader does not remove itself", a_leader_does_not_remove_itself },
    { "a vote goes only when the voters are settled", a_vote_goes_only_when_voters_are_settled },
    { "a vote stays until the other voters are well", a_vote_stays_until_the_others_are_well },
    { "a refused change is repeated later", a_refused_change_is_repeated_later },
    { "a failover does not stop the last step", a_failover_does_not_stop_the_last_step },
};
const struct unit_suite suite_leader_removal = UNIT_SUITE("leader_removal", tests);
