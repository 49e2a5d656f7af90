/* test_pending.c - a command waits for what the cluster is still doing by itself, and for nothing that cannot come. */
#include "base/path.h"
#include "core/operate/pending.h"
#include "leader_views.h"

static struct bench bench;

static struct report *report_of(int32_t node_id)
{
    return &bench.reports[index_of(&bench, node_id)];
}

/* A is the primary, and B and C are synchronous standbys that have caught up. */
static void make_settled_cluster(void)
{
    memset(&bench, 0, sizeof bench);
    agreed_four(&bench.cluster, 1);
    bench.cluster.members[index_of(&bench, C)].voter =
        false; /* with four voters, one would be about to lose its vote */
    for (uint32_t i = 0; i < bench.cluster.member_count; i++)
        report(&bench, bench.cluster.members[i].node_id)->receiver_streaming = true;
    struct report *primary = report_of(A);
    primary->pg_state = PG_PRIMARY;
    primary->lease_valid = true;
    primary->requirement_settled = cluster_requirement(&bench.cluster)->version;
    for (int32_t standby = B; standby <= C; standby++) {
        report_of(standby)->upstream = A;
        primary->walsenders[primary->walsender_count].node_id = standby;
        primary->walsenders[primary->walsender_count].streaming = true;
        primary->walsenders[primary->walsender_count++].flushed.at = HELD;
    }
}

/* Returns the number of things that a command would wait for, or -1 if none of them concerns this node. */
static int count_waits(int32_t node_id)
{
    char lines[PENDING_SIZE];
    int count = 0;

    assess(&bench.cluster, bench.view.peers, &bench.plan.members);
    pending_list(&bench.cluster, &bench.plan, lines);
    for (const char *at = lines; *at; at++)
        count += *at == '\n';
    if (node_id != 0 && !strstr(lines, text_of("\"%s\"", cluster_member(&bench.cluster, node_id)->name).text))
        return -1;
    return count;
}

static void a_command_waits_for_what_is_coming(void)
{
    make_settled_cluster();
    CU_ASSERT_EQUAL(count_waits(0), 0);
    report_of(W)->applied--;
    CU_ASSERT_EQUAL(count_waits(W), 1);

    make_settled_cluster();
    report_of(A)->lease_valid = false;
    CU_ASSERT_EQUAL(count_waits(A), 1);

    make_settled_cluster();
    report_of(B)->receiver_streaming = false;
    CU_ASSERT(count_waits(B) > 0);

    make_settled_cluster();
    report_of(A)->walsenders[1].streaming = false;
    CU_ASSERT(count_waits(C) > 0);

    make_settled_cluster();
    report_of(A)->requirement_settled--;
    CU_ASSERT_EQUAL(count_waits(0), 1);

    make_settled_cluster();
    report_of(C)->underway.voter_count = cluster_voters(&bench.cluster) + 1;
    CU_ASSERT_EQUAL(count_waits(C), 1);
}

static void it_does_not_wait_for_what_cannot_come(void)
{
    make_settled_cluster();
    bench.view.peers[index_of(&bench, W)].report = NULL;
    CU_ASSERT_EQUAL(count_waits(0), 0);

    make_settled_cluster();
    report_of(B)->receiver_streaming = false;
    report_of(B)->acting = ACT_CLONE;
    CU_ASSERT_EQUAL(count_waits(B), -1);

    make_settled_cluster();
    report_of(B)->receiver_streaming = false;
    report_of(A)->trouble = TROUBLE_DOWN;
    CU_ASSERT_EQUAL(count_waits(0), 0);
}

static void it_waits_for_a_failover_only_while_that_proceeds(void)
{
    make_settled_cluster();
    agreed_do_fence(&bench.cluster);
    for (uint32_t i = 0; i < bench.cluster.member_count; i++)
        bench.reports[i].applied = bench.cluster.version;
    const enum why passing[] = { WHY_COMPARE_FIRST, WHY_LOCATION_FIRST, WHY_ELECT, WHY_WINNER_WORKS };
    for (size_t i = 0; i < ARRAY_LEN(passing); i++) {
        bench.plan.why = passing[i];
        CU_ASSERT_EQUAL(count_waits(0), 1);
    }
    bench.plan.why = WHY_WRITER_LIVE;
    CU_ASSERT_EQUAL(count_waits(0), 1);
    bench.plan.ranked = true; /* and there is no winner, so the failover needs an operator */
    CU_ASSERT_EQUAL(count_waits(0), 0);
}

static void it_waits_until_servers_have_loaded_the_settings(void)
{
    make_settled_cluster();
    CU_ASSERT_FATAL(shared_set(&bench.cluster.shared, "work_mem", "1MB"));
    bench.cluster.shared.version = 7;
    struct report *standby = report_of(B);
    standby->traits.surveys = true;
    CU_ASSERT_EQUAL(count_waits(B), 1);
    standby->compared = 7;
    CU_ASSERT_EQUAL(count_waits(0), 0);

    CU_ASSERT(pending_rules(&bench.cluster, standby));
    problems_add(&standby->problems, PROBLEM_HBA_NOT_APPLIED, "the server has rejected the rules");
    CU_ASSERT(!pending_rules(&bench.cluster, standby));
    report_of(C)->logins.loaded = 7;
    CU_ASSERT(!pending_rules(&bench.cluster, report_of(C)));
}

static const struct unit_test tests[] = {
    { "a command waits for what is coming", a_command_waits_for_what_is_coming },
    { "it does not wait for what cannot come", it_does_not_wait_for_what_cannot_come },
    { "it waits for a failover only while that proceeds", it_waits_for_a_failover_only_while_that_proceeds },
    { "it waits until servers have loaded the settings", it_waits_until_servers_have_loaded_the_settings },
};
const struct unit_suite suite_pending = UNIT_SUITE("pending", tests);
