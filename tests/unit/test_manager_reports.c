/* test_manager_reports.c - which members get a changed report at once, and that all get it with the regular one. */
#include "status_world.h"

#define INTERVAL_US 250000

static struct world world;
static uint32_t receivers; /* one bit for each node ID */
static bool said_streaming;

static void note_receiver(void *ctx, uint64_t raft_id, const struct message *message)
{
    (void)ctx;
    if (message->kind != MESSAGE_REPORT)
        return;
    said_streaming = message->report.receiver_streaming;
    receivers |= 1U << cluster_member_by_raft(&world.manager.cluster, raft_id)->node_id;
}

/* Changes the witness's report, and returns who gets it. */
static uint32_t change_after(int64_t after_us)
{
    receivers = 0;
    world.manager.notifies = !world.manager.notifies;
    (void)manager_send_report(&world.manager, WORLD_NOW_US + after_us);
    return receivers;
}

/* Makes a cluster with data nodes up to this ID, in which A is the primary and B the leader. Returns their bits. */
static uint32_t begin(int32_t last)
{
    const uint32_t all = (2U << last) - 2;

    world_make(&world);
    world.manager.ports.send = note_receiver;
    world.manager.cluster.policy.failure_timeout_ms = 4 * INTERVAL_US / 1000;
    for (int32_t node_id = C + 1; node_id <= last; node_id++)
        agreed_grow(&world.manager.cluster, node_id);
    CU_ASSERT_EQUAL(change_after(0), all);
    return all;
}

static void a_small_cluster_hears_each_change(void)
{
    const uint32_t all = begin(4);

    CU_ASSERT_EQUAL(change_after(1000), all);
}

static void changes_do_not_put_the_regular_report_off(void)
{
    const uint32_t all = begin(7);

    for (int64_t after_us = 10000; after_us < INTERVAL_US; after_us += 10000)
        CU_ASSERT_EQUAL(change_after(after_us), 1U << A | 1U << B);
    CU_ASSERT_EQUAL(change_after(INTERVAL_US), all);
}

static void all_hear_a_leader_and_a_member_without_one(void)
{
    const uint32_t all = begin(7);

    world.manager.lead.raft.leader_id = 0;
    CU_ASSERT_EQUAL(change_after(1000), all);
    world.manager.lead.raft.leader_id = world.manager.node.raft_id;
    CU_ASSERT_EQUAL(change_after(2000), all);
}

/* Returns who gets the unchanged report when this node has become the leader. */
static uint32_t hand_over_to(int32_t node_id)
{
    receivers = 0;
    world.manager.lead.raft.leader_id = cluster_member(&world.manager.cluster, node_id)->raft_id;
    (void)manager_send_report(&world.manager, WORLD_NOW_US + 1000);
    return receivers;
}

static void a_new_leader_gets_the_change_that_it_missed(void)
{
    (void)begin(7);
    CU_ASSERT_EQUAL(hand_over_to(C), 0);
    CU_ASSERT_EQUAL(change_after(1000), 1U << A | 1U << C);
    CU_ASSERT_EQUAL(hand_over_to(B), 1U << A | 1U << B);
    CU_ASSERT_EQUAL(hand_over_to(B), 0);
}

static void a_request_for_removed_wal_is_no_stream(void)
{
    struct node_view *node = &world.manager.node;

    (void)begin(4);
    node->pg = (struct pg_status){ .state = PG_STANDBY, .receiver = true, .receiver_streaming = true };
    (void)change_after(INTERVAL_US);
    CU_ASSERT_TRUE(said_streaming);
    node->wal_gone_under = world.manager.cluster.primary.token;
    (void)change_after(INT64_C(2) * INTERVAL_US);
    CU_ASSERT_FALSE(said_streaming);
}

static const struct unit_test tests[] = {
    { "a request for removed WAL is not reported as a stream", a_request_for_removed_wal_is_no_stream },
    { "a small cluster hears each change", a_small_cluster_hears_each_change },
    { "changes do not put the regular report off", changes_do_not_put_the_regular_report_off },
    { "all hear a leader, and a member without one", all_hear_a_leader_and_a_member_without_one },
    { "a new leader gets the change that it missed", a_new_leader_gets_the_change_that_it_missed },
};

const struct unit_suite suite_manager_reports = UNIT_SUITE("manager_reports", tests);
