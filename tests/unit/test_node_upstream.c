/* test_node_upstream.c - from which server a standby receives WAL (core/node/facts/upstream.c). C should stream from B.
 */
#include "unit.h"

#include "agreed_steps.h"
#include "core/node/decide.h"
#include "core/node/facts/facts.h"
#include "core/node/memory.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)

struct bench {
    struct cluster cluster;
    struct node_view view; /* of C, which follows A */
    struct report b;
    struct node_plan plan;
};

static struct member *member_of(struct bench *bench, int32_t node_id)
{
    return &bench->cluster.members[cluster_member(&bench->cluster, node_id) - bench->cluster.members];
}

static void begin(struct bench *bench)
{
    memset(bench, 0, sizeof *bench);
    agreed_four(&bench->cluster, 0);
    ACCEPTED(&bench->cluster, agreed_add(&bench->cluster, REQUIREMENT(1, B)));
    const struct member *b = cluster_member(&bench->cluster, B);
    member_of(bench, C)->replication.upstream = B;
    bench->b = (struct report){
        .node_id = B,
        .token = bench->cluster.token,
        .pg_state = PG_STANDBY,
        .directory = b->directory,
        .following = true,
        .upstream = A,
        .receiver_streaming = true,
    };
    bench->view = standby_view(&bench->cluster, C, NULL);
    bench->view.reports[b - bench->cluster.members] = &bench->b;
    bench->view.pg = (struct pg_status){ .state = PG_STANDBY,
                                         .at_us = NOW,
                                         .timeline = bench->cluster.primary.timeline,
                                         .conf_present = true,
                                         .conf_loaded = true,
                                         .conf = { .upstream = A, .token = bench->cluster.primary.token } };
}

/* The node id that the settings name after the next decision. */
static int32_t next_upstream(struct bench *bench)
{
    node_decide(&bench->cluster, &bench->view, NOW, &bench->plan);
    CU_ASSERT_EQUAL(bench->plan.action.kind, ACT_CONFIGURE);
    CU_ASSERT_EQUAL(bench->plan.action.conf.cascaded, bench->plan.action.conf.upstream != A);
    return bench->plan.action.conf.upstream;
}

static void it_streams_from_a_standby_that_follows(void)
{
    static struct bench bench;

    begin(&bench);
    CU_ASSERT_EQUAL(next_upstream(&bench), B);
    bench.view.pg.conf.upstream = 0; /* its WAL has not been compared with the primary's */
    node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_NOT_EQUAL(bench.plan.action.conf.upstream, B);
}

/* Each case is a reason for which C streams from the primary. */
static void it_returns_to_the_primary(void)
{
    static struct bench bench;

    for (int reason = 0; reason < 10; reason++) {
        begin(&bench);
        bench.view.pg.conf = (struct pg_conf){ .upstream = B, .cascaded = true, .token = bench.cluster.primary.token };
        if (reason == 0)
            memset(bench.view.reports, 0, sizeof bench.view.reports); /* B is silent */
        else if (reason == 1)
            bench.b.receiver_streaming = false;
        else if (reason == 2)
            bench.b.upstream = C; /* B streams from a standby itself */
        else if (reason == 3)
            member_of(&bench, B)->replication.upstream = C; /* both would wait for each other */
        else if (reason == 4)
            member_of(&bench, B)->being_removed = true;
        else if (reason == 5)
            member_of(&bench, C)->replication.upstream = 0;
        else if (reason == 6)
            bench.view.direct_until_us = NOW + 1;
        else if (reason == 7)
            member_of(&bench, C)->replication.apply_delay_ms = 1000;
        else if (reason == 8)
            bench.cluster.policy.synchronous_count = 2; /* only B confirms commits */
        else
            ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(1, C))); /* commits wait for C */
        CU_ASSERT_EQUAL(next_upstream(&bench), A);
    }
}

/* With synchronous_locations = other, and B near the primary: B confirms commits, so C attaches to take over from it.
 */
static void it_attaches_to_confirm_for_another_location(void)
{
    static struct bench bench;

    for (int near = 0; near < 2; near++) {
        begin(&bench);
        bench.cluster.policy.synchronous_locations = SYNCHRONOUS_OTHER;
        (void)text_copy(member_of(&bench, C)->location, NAME_SIZE, near ? member_of(&bench, A)->location : "there");
        CU_ASSERT_EQUAL(next_upstream(&bench), near ? B : A);
        (void)text_copy(member_of(&bench, B)->location, NAME_SIZE, "there");
        bench.cluster.policy.synchronous_count = 2; /* C could only help if it were elsewhere, too */
        CU_ASSERT_EQUAL(next_upstream(&bench), near ? B : A);
    }
}

/* A fenced standby copies WAL from another one (R28), and an election follows under that token. This is no cascade. */
static void a_copy_during_a_failover_is_no_cascade(void)
{
    static struct bench bench;

    begin(&bench);
    bench.view.pg.conf.upstream = B;
    CU_ASSERT(!node_follows(&bench.cluster, &bench.view.pg));
    bench.view.pg.conf.cascaded = true;
    CU_ASSERT(node_follows(&bench.cluster, &bench.view.pg));
    bench.view.pg.conf.token.no--;
    CU_ASSERT(!node_follows(&bench.cluster, &bench.view.pg));
}

/* B reports that it streams, but C receives nothing from it: the link between them may be cut. */
static void a_silent_upstream_is_left_for_a_while(void)
{
    static struct bench bench;
    struct pg_status seen;

    begin(&bench);
    seen = bench.view.pg;
    seen.conf.upstream = B;
    seen.conf.cascaded = seen.history_gone = seen.log_names_wal = true;
    node_observe_status(&bench.view, &bench.cluster, &seen, NOW);
    CU_ASSERT(bench.view.direct_until_us == 0 && bench.view.wal_gone_under.no == 0);
    node_observe_status(&bench.view, &bench.cluster, &seen, NOW + 6000000);
    CU_ASSERT(bench.view.direct_until_us > NOW + 6000000);
}

/* C has no data, and B is at its location. Each case but the first is a reason for which C copies the primary. */
static void a_clone_copies_a_standby_of_its_location(void)
{
    static struct bench bench;
    static struct report a;

    for (int reason = 0; reason < 8; reason++) {
        begin(&bench);
        const struct primary *primary = &bench.cluster.primary;
        a = (struct report){ .node_id = A, .token = primary->token, .pg_state = PG_PRIMARY };
        a.timeline = bench.b.timeline = primary->timeline;
        bench.view.primary = &a;
        bench.view.rejoin = REJOIN_CLONE;
        bench.view.pg = (struct pg_status){ .state = PG_ABSENT, .at_us = NOW };
        bench.view.failed_kind = ACT_CLONE;
        (void)text_copy(member_of(&bench, B)->conninfo, CONNINFO_SIZE, "host=near");
        if (reason != 1)
            (void)text_copy(member_of(&bench, A)->location, NAME_SIZE, "far");
        if (reason == 2)
            (void)text_copy(member_of(&bench, B)->location, NAME_SIZE, "elsewhere");
        else if (reason == 3)
            bench.b.following = false;
        else if (reason == 4)
            a.end.at = 1u << 30;
        else if (reason == 5)
            member_of(&bench, B)->replication.apply_delay_ms = 1000;
        else if (reason == 6)
            bench.view.failed_count = 1;
        else if (reason == 7)
            bench.b.timeline.no--;
        node_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        CU_ASSERT_EQUAL(bench.plan.action.kind, ACT_CLONE);
        CU_ASSERT_EQUAL(bench.plan.action.from_standby, reason == 0);
        CU_ASSERT_STRING_EQUAL(bench.plan.action.source_conninfo, member_of(&bench, reason == 0 ? B : A)->conninfo);
        CU_ASSERT_EQUAL(bench.plan.action.conf.upstream, A);
    }
}

static void the_copy_of_a_dropped_slot_needs_the_primary(void)
{
    static struct bench bench;

    begin(&bench);
    bench.cluster.slots = (struct slot_list){ .token = bench.cluster.token, .count = 1 };
    bench.cluster.slots.slots[0] = (struct listed_slot){ .name = "sales", .fate = FATE_PRESENT, .failover = true };
    bench.view.pg.wal.slot_count = 1;
    bench.view.pg.wal.slots[0] =
        (struct slot_status){ .name = "sales", .kind = SLOT_LOGICAL, .failover = true, .synced = true };
    CU_ASSERT_EQUAL(next_upstream(&bench), B);
    bench.cluster.slots.slots[0].fate = FATE_DROPPED;
    CU_ASSERT_EQUAL(next_upstream(&bench), A);
}

static const struct unit_test tests[] = {
    { "it streams from a standby that follows", it_streams_from_a_standby_that_follows },
    { "it returns to the primary", it_returns_to_the_primary },
    { "it attaches to confirm commits for another location", it_attaches_to_confirm_for_another_location },
    { "a copy during a failover is no cascade", a_copy_during_a_failover_is_no_cascade },
    { "a silent upstream is left for a while", a_silent_upstream_is_left_for_a_while },
    { "a clone copies a standby of its location", a_clone_copies_a_standby_of_its_location },
    { "the copy of a dropped slot needs the primary", the_copy_of_a_dropped_slot_needs_the_primary },
};
const struct unit_suite suite_node_upstream = UNIT_SUITE("node_upstream", tests);
