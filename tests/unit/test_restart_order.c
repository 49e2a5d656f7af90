/*
 * test_restart_order.c - RESTART_ORDER: a member restarts its server once when it applies the command, and not when its
 * daemon reads the log again.
 */
#include "agreed_members.h"
#include "agreed_settings.h"
#include "status_world.h"

static void an_order_counts_once(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    struct command order = agreed_restart_order(&cluster, B);
    uint64_t before = cluster.record_count;
    ACCEPTED(&cluster, order);
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &order, NULL), APPLY_NOTHING);
    CU_ASSERT_EQUAL(cluster.record_count, before + 1);
    CU_ASSERT_PTR_NULL(
        strstr(record_words(cluster_find_record(&cluster, B, RECORD_RESTART_ORDER, before)).text, "operator"));
    order = agreed_restart_order(&cluster, W);
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &order, NULL), APPLY_REFUSED);
    order = agreed_restart_order(&cluster, B);
    agreed_do_fence(&cluster);
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &order, NULL), APPLY_REFUSED);
}

static void ignore_event(void *ctx, enum event event, const char *text)
{
    (void)ctx, (void)event, (void)text;
}

/* The world's own member applies an order for this node. */
static enum restart_step restart_after(int32_t node_id, bool hello)
{
    static struct world world;
    struct manager *manager = &world.manager;
    AUTO(buf) bytes;

    world_make(&world);
    manager->ports.event = ignore_event;
    manager->node.raft_id = cluster_member(&manager->cluster, B)->raft_id;
    manager->node.start_no = cluster_member(&manager->cluster, B)->start_no + !hello;
    manager->node.hello = hello;
    struct command order = agreed_restart_order(&manager->cluster, node_id);
    buf_init(&bytes, COMMAND_BYTES_MAX);
    command_encode(&order, &bytes);
    CU_ASSERT_EQUAL_FATAL(manager_apply(manager, bytes.bytes, bytes.length, WORLD_NOW_US, NULL), 0);
    return manager->node.restart;
}

static void only_the_named_member_restarts(void)
{
    CU_ASSERT_EQUAL(restart_after(B, true), RESTART_CHECKPOINT);
    CU_ASSERT_EQUAL(restart_after(C, true), RESTART_NONE);
    CU_ASSERT_EQUAL(restart_after(B, false), RESTART_NONE); /* the daemon has just started, and reads its log */
}

static const struct unit_test tests[] = {
    { "an order counts once, and not for witnesses or during a failover", an_order_counts_once },
    { "only the member that it names restarts its server", only_the_named_member_restarts },
};
const struct unit_suite suite_restart_order = UNIT_SUITE("restart_order", tests);
