/* test_cluster_following.c - the rules of FOLLOW and TAKE_OVER, and what the leader of a standby cluster proposes. */
#include "agreed_following.h"
#include "leader_views.h"

static struct cluster cluster;

static void accepted_once(struct command command)
{
    ACCEPTED(&cluster, command);
    REFUSED(&cluster, command);
}

static void only_take_over_elects(void)
{
    agreed_standby_cluster(&cluster);
    REFUSED(&cluster, agreed_promoted(&cluster));
    REFUSED(&cluster, agreed_restart(&cluster));
    REFUSED(&cluster, agreed_switchover(&cluster, B));
    REFUSED(&cluster, agreed_take_over(&cluster, B, true));
    accepted_once(agreed_follow(&cluster, A, STEP_HOLD));
    const struct command late = agreed_take_over(&cluster, B, true);
    accepted_once(agreed_follow(&cluster, A, STEP_HOLD));
    REFUSED(&cluster, late);
    REFUSED(&cluster, agreed_take_over(&cluster, W, true));
    accepted_once(agreed_take_over(&cluster, B, true));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    CU_ASSERT(cluster_is_primary(&cluster, B) && cluster.operation.kind == OPERATION_NONE);
    REFUSED(&cluster, agreed_follow(&cluster, A, STEP_HOLD));
}

static void a_forced_promotion_skips_timelines(void)
{
    for (uint32_t forced = 0; forced <= 1; forced++) {
        agreed_standby_cluster(&cluster);
        ACCEPTED(&cluster, agreed_follow(&cluster, A, STEP_HOLD));
        struct command command = agreed_take_over(&cluster, B, forced);
        command.take_over.seen.no = 7;
        ACCEPTED(&cluster, command);
        CU_ASSERT_EQUAL(cluster.primary.timeline.no, 8 + 100 * forced);
    }
}

static void a_demotion_needs_the_stop(void)
{
    agreed_four(&cluster, 1);
    cluster.format = 5;
    REFUSED(&cluster, agreed_follow(&cluster, B, STEP_STOP));
    cluster.format = 6;
    REFUSED(&cluster, agreed_follow(&cluster, B, STEP_SEAL));
    accepted_once(agreed_follow(&cluster, B, STEP_STOP));
    const struct command late = agreed_follow(&cluster, B, STEP_SEAL);
    ACCEPTED(&cluster, agreed_hello(&cluster, A, 2));
    REFUSED(&cluster, late);
    accepted_once(agreed_follow(&cluster, B, STEP_SEAL));
    CU_ASSERT(cluster_follows(&cluster) && cluster.following.demoted_at.at == AGREED_CHECKPOINT);
}

static void one_node_is_repaired_at_a_time(void)
{
    agreed_standby_cluster(&cluster);
    const struct command claim = agreed_follow(&cluster, B, STEP_CLAIM);
    accepted_once(claim);
    REFUSED(&cluster, agreed_follow(&cluster, C, STEP_CLAIM));
    const struct command release = agreed_follow(&cluster, B, STEP_RELEASE);
    accepted_once(release);
    REFUSED(&cluster, claim);
    accepted_once(agreed_follow(&cluster, B, STEP_CLAIM));
    REFUSED(&cluster, release);
    accepted_once(agreed_follow(&cluster, B, STEP_RELEASE));
    ACCEPTED(&cluster, agreed_follow(&cluster, A, STEP_HOLD));
    REFUSED(&cluster, agreed_follow(&cluster, C, STEP_CLAIM));
}

static void a_new_source_ends_a_consent(void)
{
    agreed_standby_cluster(&cluster);
    accepted_once(agreed_follow(&cluster, A, STEP_CONSENT));
    const struct timeline timeline = cluster.following.consent.timeline;
    CU_ASSERT(cluster_lets_rewind(&cluster, cluster_member(&cluster, A), timeline));
    accepted_once(agreed_follow(&cluster, A, STEP_SET));
    CU_ASSERT_FALSE(cluster_lets_rewind(&cluster, cluster_member(&cluster, A), timeline));
}

static void let_leader_decide(int64_t silent_us)
{
    static struct bench bench;

    bench = (struct bench){ .cluster = cluster, .view = { .node_id = A, .raft_id = 1 } };
    lead(&bench, NOW - silent_us);
    bench.view.operation_since_us = NOW - silent_us;
    bench.view.absent_since_us[index_of(&bench, B)] = NOW - silent_us;
    leader_decide(&cluster, &bench.view, NOW, &bench.plan);
    bench.plan.commands[0].raft_id = bench.plan.commands[0].start_no = 1;
    if (bench.plan.command_count > 0)
        ACCEPTED(&cluster, bench.plan.commands[0]);
}

static void the_leader_ends_what_was_abandoned(void)
{
    agreed_standby_cluster(&cluster);
    ACCEPTED(&cluster, agreed_follow(&cluster, B, STEP_CLAIM));
    let_leader_decide(10 * SECOND);
    CU_ASSERT_EQUAL(cluster.following.repairing, B);
    let_leader_decide(40 * SECOND);
    CU_ASSERT_EQUAL(cluster.following.repairing, 0);
    ACCEPTED(&cluster, agreed_follow(&cluster, B, STEP_HOLD));
    let_leader_decide(40 * SECOND);
    CU_ASSERT(cluster.following.hold.on);
    let_leader_decide(70 * SECOND);
    CU_ASSERT(cluster_follows(&cluster) && !cluster.following.hold.on);
}

static const struct unit_test tests[] = {
    { "only TAKE_OVER elects, and only under its hold", only_take_over_elects },
    { "a forced promotion skips timelines", a_forced_promotion_skips_timelines },
    { "a demotion needs the stop of the primary", a_demotion_needs_the_stop },
    { "one node is repaired at a time", one_node_is_repaired_at_a_time },
    { "a new source ends a consent", a_new_source_ends_a_consent },
    { "the leader ends abandoned repairs and holds", the_leader_ends_what_was_abandoned },
};
const struct unit_suite suite_cluster_following = UNIT_SUITE("cluster_following", tests);
