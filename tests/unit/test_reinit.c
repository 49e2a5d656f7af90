/* test_reinit.c - an order to clone a node anew counts once, and never costs a failover the data that it needs. */
#include "agreed_steps.h"

static struct cluster cluster;

static struct command stepping(int32_t by, int32_t node_id, enum reinit_step step)
{
    const struct member *member = cluster_member(&cluster, node_id);
    struct command command = agreed_by(&cluster, by, COMMAND_REINIT);

    command.reinit = (struct command_reinit){ node_id, member->raft_id, { .at = member->reinit.at, .step = step } };
    return command;
}

static void begin(void)
{
    agreed_four(&cluster, 1);
    cluster.format = FORMAT_NEWEST;
}

static void an_order_counts_once(void)
{
    begin();
    const struct command order = stepping(W, B, REINIT_ORDERED);
    REFUSED(&cluster, stepping(W, A, REINIT_ORDERED));
    REFUSED(&cluster, stepping(A, W, REINIT_ORDERED));
    ACCEPTED(&cluster, order);
    NOTHING(&cluster, stepping(C, B, REINIT_ORDERED));
    REFUSED(&cluster, stepping(C, B, REINIT_DONE));
    REFUSED(&cluster, agreed_switchover(&cluster, B));
    ACCEPTED(&cluster, stepping(B, B, REINIT_CHECKED));
    REFUSED(&cluster, agreed_add(&cluster, REQUIREMENT(1, B)));
    ACCEPTED(&cluster, stepping(B, B, REINIT_DONE));
    REFUSED(&cluster, order);
    NOTHING(&cluster, stepping(B, B, REINIT_CHECKED));
}

static void an_election_ends_only_the_order_of_its_winner(void)
{
    begin();
    ACCEPTED(&cluster, stepping(W, B, REINIT_ORDERED));
    ACCEPTED(&cluster, stepping(W, C, REINIT_ORDERED));
    agreed_do_fence(&cluster);
    REFUSED(&cluster, stepping(W, C, REINIT_ORDERED));
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT_EQUAL(cluster_member(&cluster, B)->reinit.step, REINIT_FAILED);
    CU_ASSERT_EQUAL(cluster_member(&cluster, C)->reinit.step, REINIT_ORDERED);
}

static struct command cleaning(int32_t node_id)
{
    struct command command = stepping(W, node_id, REINIT_ORDERED);

    command.reinit.order.task = REINIT_CLEANUP;
    return command;
}

static void a_cleanup_waits_for_the_end_of_a_rebuild(void)
{
    begin();
    ACCEPTED(&cluster, stepping(W, B, REINIT_ORDERED));
    REFUSED(&cluster, cleaning(B));
    ACCEPTED(&cluster, stepping(B, B, REINIT_CHECKED));
    ACCEPTED(&cluster, stepping(B, B, REINIT_DONE));
    ACCEPTED(&cluster, cleaning(B));
}

/* A cleanup removes only data that was set aside. The present directory still has its commits afterwards. */
static void a_cleanup_forgets_only_commits_that_it_has_removed(void)
{
    const struct {
        bool set_aside;
        enum reinit_step end;
        bool forgets;
    } rows[] = { { true, REINIT_DONE, true }, { true, REINIT_FAILED, false }, { false, REINIT_DONE, false } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin();
        struct member *member = &cluster.members[cluster_member(&cluster, B) - cluster.members];
        member->kept = agreed_directory(rows[i].set_aside ? E : B);
        ACCEPTED(&cluster, cleaning(B));
        ACCEPTED(&cluster, stepping(B, B, rows[i].end));
        CU_ASSERT_EQUAL(member->kept.no == 0, rows[i].forgets);
    }
}

static const struct unit_test tests[] = {
    { "an order counts once", an_order_counts_once },
    { "an election ends only the order of its winner", an_election_ends_only_the_order_of_its_winner },
    { "a cleanup waits for the end of a rebuild", a_cleanup_waits_for_the_end_of_a_rebuild },
    { "a cleanup forgets only commits that it has removed", a_cleanup_forgets_only_commits_that_it_has_removed },
};
const struct unit_suite suite_reinit = UNIT_SUITE("reinit", tests);
