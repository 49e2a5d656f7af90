/* test_decide_lag.c - elections by the lag rule of durability = async. G4. */
#include "agreed_steps.h"
#include "core/leader/decide.h"

#define NOW 1000000000LL
#define LIMIT 500

struct bench {
    struct cluster cluster;
    struct report reports[MEMBERS_MAX];
    struct leader_view view;
    struct leader_plan plan;
};

/* B was elected with position 1000, and is fenced; A and C have reported, as far as these positions. */
static void lost_winner(struct bench *bench, uint64_t a_end, uint64_t c_end)
{
    struct cluster *cluster = &bench->cluster;

    memset(bench, 0, sizeof *bench);
    agreed_four(cluster, 0);
    cluster->policy.durability = DURABILITY_ASYNC;
    cluster->policy.maximum_lag_on_failover_bytes = LIMIT;
    agreed_do_fence(cluster);
    ACCEPTED(cluster, agreed_elect(cluster, B, (struct requirement){ 0 }));
    agreed_do_fence(cluster);
    bench->view = (struct leader_view){
        .node_id = W, .raft_id = cluster_member(cluster, W)->raft_id, .hello = true, .leader_since_us = 1
    };
    bench->view.raft.leader = true;
    bench->view.operation_since_us = bench->view.writer_over_since_us = 1;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        struct report *report = &bench->reports[i];
        *report = (struct report){
            .node_id = member->node_id,
            .raft_id = member->raft_id,
            .start_no = member->start_no,
            .applied = cluster->version,
            .token = cluster->token,
            .hello = true,
            .directory = member->directory,
            .system_identifier = AGREED_SYSTEM,
            .reported_lsn = { .token = cluster->primary.token, .known = true },
            .fence = { .token = cluster->token, .grants_over = true, .directory = member->directory },
        };
        report->fence.data = member->kind == NODE_DATA;
        report->fence.timeline = cluster->primary.from_timeline;
        report->fence.end.at = member->node_id == A ? a_end : c_end;
        if (member->node_id != B)
            bench->view.peers[i].report = report;
    }
}

static int32_t elected_node(struct bench *bench)
{
    leader_decide(&bench->cluster, &bench->view, NOW, &bench->plan);
    return bench->plan.command_count == 1 && bench->plan.commands[0].kind == COMMAND_ELECT
               ? bench->plan.commands[0].elect.node_id
               : 0;
}

static void set_reported_lsn(struct bench *bench, uint64_t lsn)
{
    for (uint32_t i = 0; i < bench->cluster.member_count; i++) {
        bench->reports[i].reported_lsn.round = 1;
        bench->reports[i].reported_lsn.lsn.at = lsn;
    }
}

static void a_loss_within_the_limit_is_allowed(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 1000);
    set_reported_lsn(&bench, 1000 + LIMIT);
    CU_ASSERT(elected_node(&bench) == C);
    set_reported_lsn(&bench, 1001 + LIMIT);
    CU_ASSERT(elected_node(&bench) == 0 && bench.plan.want_primary_data);
}

/* It had not promoted: a standby with the WAL that it was elected with loses nothing more. */
static void a_winner_that_never_promoted_is_replaced(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 1000);
    CU_ASSERT(elected_node(&bench) == C);
    lost_winner(&bench, 900, 999); /* once more the limit would be twice the limit */
    CU_ASSERT(elected_node(&bench) == 0);
}

/* C has a newer timeline that the others do not know. It left the timeline that B was elected with at `left_at`. */
static void on_a_newer_timeline(struct bench *bench, uint64_t left_at)
{
    struct report *c = &bench->reports[2];

    c->timeline = c->fence.timeline = bench->cluster.primary.timeline;
    c->fence.end.at = 2000;
    c->history.count = 1;
    c->history.rows[0].timeline = bench->cluster.primary.from_timeline;
    c->history.rows[0].end.at = left_at;
    bench->cluster.known_timelines[bench->cluster.known_timeline_count - 1].floor.at = left_at;
    agreed_give(&bench->cluster, B, 0);
    bench->cluster.primary.timeline = bench->cluster.timeline_max;
}

static void a_newer_timeline_holds_earlier_wal(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 1000);
    on_a_newer_timeline(&bench, 1000);
    CU_ASSERT(elected_node(&bench) == C);
    bench.reports[2].timeline.no++; /* its history comes from a later status query and does not fit */
    CU_ASSERT(elected_node(&bench) == 0);
    lost_winner(&bench, 900, 1000);
    on_a_newer_timeline(&bench, 999);
    CU_ASSERT(elected_node(&bench) == 0);
}

/* The lost winner is back and has reported. A standby with more WAL than the winner has everything. */
static void data_of_the_lost_winner_counts(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 1000);
    on_a_newer_timeline(&bench, 999);
    bench.view.peers[1].report = &bench.reports[1];
    CU_ASSERT(elected_node(&bench) == C);
}

/*
 * C is reachable and has not reported its end of WAL: it may have more. The election waits for a failure_timeout. That
 * counts from the end of the old lease, because C may receive WAL until then (R43).
 */
static void a_reachable_member_has_time_to_report(void)
{
    static struct bench bench;

    lost_winner(&bench, 1000, 1000);
    bench.reports[2].fence.data = false;
    bench.view.writer_over_since_us = 0;
    CU_ASSERT(elected_node(&bench) == 0 && bench.plan.why == WHY_REQUIREMENTS_UNMET && bench.plan.writer_over);
    bench.view.writer_over_since_us = NOW - 1000000;
    CU_ASSERT(elected_node(&bench) == 0 && bench.plan.why == WHY_REQUIREMENTS_UNMET);
    bench.view.writer_over_since_us = NOW - 2000000;
    CU_ASSERT(elected_node(&bench) == A);
}

/* The others' WAL of the old timeline counts only up to the start of the winner's timeline. */
static void a_tail_of_the_old_timeline_is_no_nearness(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 2000);
    set_reported_lsn(&bench, 1000 + LIMIT);
    CU_ASSERT(elected_node(&bench) == C);
    set_reported_lsn(&bench, 1001 + LIMIT);
    CU_ASSERT(elected_node(&bench) == 0);
}

static void the_lag_is_unknown_without_a_majority(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 1000);
    bench.reports[0].reported_lsn.known = false; /* two of four are left */
    CU_ASSERT(elected_node(&bench) == 0 && bench.plan.why == WHY_REQUIREMENTS_UNMET && bench.plan.waiting[0]);
}

/* G6: the most advanced standby is too far behind, and the primary is gone. The operator may accept the loss. */
static void beyond_the_limit_the_operator_decides(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 1000);
    set_reported_lsn(&bench, 1001 + LIMIT);
    CU_ASSERT(elected_node(&bench) == 0 && !bench.plan.ranking.covered && bench.plan.fetch.node_id == 0);
    CU_ASSERT(bench.plan.why == WHY_REQUIREMENTS_UNMET && strstr(bench.plan.waiting, "node2"));
    ACCEPTED(&bench.cluster, agreed_override(&bench.cluster, COMMAND_ACCEPT_LOSS, C, 1000));
    CU_ASSERT(elected_node(&bench) == C);
}

/* The lost winner is back with the data of another PostgreSQL system. The operator must learn which node to repair. */
static void a_node_with_another_system_is_named(void)
{
    static struct bench bench;

    lost_winner(&bench, 900, 1000);
    set_reported_lsn(&bench, 1001 + LIMIT);
    bench.reports[1].system_identifier++;
    bench.view.peers[1].report = &bench.reports[1];
    CU_ASSERT(elected_node(&bench) == 0 && bench.plan.why == WHY_REQUIREMENTS_UNMET);
    CU_ASSERT(strstr(bench.plan.waiting, "node2") != NULL);
}

/* A switchover's old primary did not shut down cleanly. The end of its WAL is unknown until it has promoted again. */
static void an_unclean_stop_reports_no_position(void)
{
    static struct bench bench;
    struct cluster *cluster = &bench.cluster;
    struct report *old = &bench.reports[0];

    for (int clean = 0; clean < 2; clean++) {
        lost_winner(&bench, 900, 1000);
        agreed_four(cluster, 0);
        cluster->policy.durability = DURABILITY_ASYNC;
        ACCEPTED(cluster, agreed_switchover(cluster, B));
        for (uint32_t i = 0; i < cluster->member_count; i++)
            bench.reports[i].token = cluster->token;
        old->fence = (struct fence_report){ .token = { cluster->token.no + 1 }, .stopped = true };
        old->fence.clean = old->fence.data = clean;
        old->fence.directory = old->directory;
        old->fence.timeline.no = AGREED_TIMELINE;
        old->fence.end.at = 900;
        bench.view.operation_since_us = NOW - 1000000 * INT64_C(30);
        CU_ASSERT(elected_node(&bench) == A && bench.plan.commands[0].elect.position.at == (clean ? 900 : 0));
    }
    lost_winner(&bench, 900, 1000);
    cluster->primary.position.at = 0;
    CU_ASSERT(elected_node(&bench) == 0 && bench.plan.why == WHY_REQUIREMENTS_UNMET);
}

/* The primary B has served, and its daemon answers, but it has not reported its end of WAL yet (G4.5). */
static void the_election_waits_for_more_wal(void)
{
    static struct bench bench;
    struct report *primary = &bench.reports[1];

    lost_winner(&bench, 900, 1000);
    set_reported_lsn(&bench, 1000);
    bench.cluster.primary.phase = PRIMARY_ACTIVE;
    bench.cluster.primary.timeline = primary->timeline = bench.cluster.primary.from_timeline;
    bench.view.operation_since_us = NOW - 1;
    bench.view.peers[1].report = primary;
    primary->pg_state = PG_STOPPED;
    primary->fence.data = false;
    primary->end.at = 1000;
    CU_ASSERT_EQUAL(elected_node(&bench), C);
    primary->end.at = 1001 + TAIL_BYTES_MAX;
    CU_ASSERT(elected_node(&bench) == 0 && bench.plan.want_primary_data);
    bench.view.operation_since_us = 1;
    CU_ASSERT_EQUAL(elected_node(&bench), C);
}

static const struct unit_test tests[] = {
    { "the election waits for more WAL", the_election_waits_for_more_wal },
    { "a loss within the lag limit is allowed", a_loss_within_the_limit_is_allowed },
    { "a winner that never promoted is replaced", a_winner_that_never_promoted_is_replaced },
    { "a newer timeline holds the WAL before its start", a_newer_timeline_holds_earlier_wal },
    { "data that the lost winner reports counts at any lag", data_of_the_lost_winner_counts },
    { "a reachable member has time to report", a_reachable_member_has_time_to_report },
    { "a tail of the old timeline is no nearness", a_tail_of_the_old_timeline_is_no_nearness },
    { "the lag is unknown without a majority", the_lag_is_unknown_without_a_majority },
    { "beyond the limit the operator decides", beyond_the_limit_the_operator_decides },
    { "a node with another system is named", a_node_with_another_system_is_named },
    { "an unclean stop reports no position", an_unclean_stop_reports_no_position },
};
const struct unit_suite suite_decide_lag = UNIT_SUITE("decide_lag", tests);
