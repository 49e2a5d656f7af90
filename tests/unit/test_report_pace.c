/* test_report_pace.c - a member's regular report goes with the lease, and still comes when the renewals end. */
#include "status_world.h"

static void count_reports(void *ctx, uint64_t raft_id, const struct message *message)
{
    uint32_t *count = ctx;

    (void)raft_id;
    *count += message->kind == MESSAGE_REPORT;
}

/* Whatever the moment of its last report was, a voter needs no wake-up of its own while renewals come. */
static void reports_go_with_the_answers_to_renewals(void)
{
    static struct world world;
    struct manager *manager = &world.manager;
    const struct cluster *cluster = &manager->cluster;
    uint32_t sent = 0;

    world_make(&world);
    manager->ports = (struct ports){ .ctx = &sent, .send = count_reports };
    const struct lease_ask ask = { .token = cluster->token, .node_id = A };
    int64_t every_us = cluster->policy.failure_timeout_ms * INT64_C(1000) / 4;
    int64_t now_us = WORLD_NOW_US + every_us / 3;
    int64_t due_us = manager_send_report(manager, WORLD_NOW_US);
    for (int i = 0; i < 3; i++, now_us += every_us + 2000) {
        CU_ASSERT(now_us < due_us);
        sent = 0;
        manager_answer_lease(manager, cluster_member(cluster, A)->raft_id, &ask, now_us);
        due_us = manager_send_report(manager, now_us);
        manager_answer_lease(manager, cluster_member(cluster, A)->raft_id, &ask, now_us + every_us / 4);
        CU_ASSERT_EQUAL(manager_send_report(manager, now_us + every_us / 4), due_us);
        CU_ASSERT_EQUAL(sent, cluster->member_count - 1);
    }
    CU_ASSERT(due_us < now_us + every_us / 8); /* the renewals have ended */
    CU_ASSERT_EQUAL(manager_send_report(manager, due_us), due_us + every_us);
    CU_ASSERT_EQUAL(sent, 2 * (cluster->member_count - 1));
}

static const struct unit_test tests[] = {
    { "reports go with the answers to renewals", reports_go_with_the_answers_to_renewals },
};

const struct unit_suite suite_report_pace = UNIT_SUITE("report_pace", tests);
