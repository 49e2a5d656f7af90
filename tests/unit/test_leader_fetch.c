/* test_leader_fetch.c - a standby fetches WAL before an election, from one that may not or cannot become primary. R28.
 */
#include "agreed_steps.h"
#include "leader_views.h"

/* The old primary has stopped. B is the most advanced and may not lead. C is behind on the same history. */
static void furthest_may_not(struct bench *bench)
{
    agreed_four(&bench->cluster, 1);
    agreed_do_fence(&bench->cluster);
    choose_view(0, bench);
    bench->cluster.members[index_of(bench, B)].priority = 0;
    report(bench, A)->fence = (struct fence_report){ .token = bench->cluster.token, .stopped = true };
    bench->reports[index_of(bench, A)].pg_state = PG_STOPPED;
    bench->reports[index_of(bench, A)].pg_was_primary = true;
    has_data(report(bench, B), &bench->cluster, HELD);
    has_data(report(bench, C), &bench->cluster, MISSED);
    (void)report(bench, W);
    bench->view.operation_since_us = bench->view.writer_over_since_us = NOW - SECOND;
}

/* R28: fetch first, then report again, then ELECT. Never in another order. */
static void the_winner_fetches_before_it_is_elected(void)
{
    static struct bench bench;

    furthest_may_not(&bench);
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 && bench.plan.fetch.node_id == C && bench.plan.fetch.from == B);
    CU_ASSERT(bench.plan.fetch.position.at == HELD && token_is(bench.plan.fetch.token, bench.cluster.token));
    bench.view.fetch = bench.plan.fetch;
    struct report *fetching = report(&bench, C);
    fetching->end.at = HELD - 1; /* it receives, and has taken its report back */
    leader_decide(&bench.cluster, &bench.view, NOW + SECOND, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 && bench.plan.fetch.node_id == C);
    fetching->end.at = HELD;
    leader_decide(&bench.cluster, &bench.view, NOW + SECOND, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 0 && bench.plan.fetch.node_id == 0); /* it has to cut itself off and report */
    has_data(fetching, &bench.cluster, HELD);
    leader_decide(&bench.cluster, &bench.view, NOW + SECOND, &bench.plan);
    CU_ASSERT(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_ELECT);
    CU_ASSERT(bench.plan.commands[0].elect.node_id == C && bench.plan.commands[0].elect.position.at == HELD);
}

/* Besides C, the former witness could copy from B. It has less WAL than C, and no requirement needs C's report. */
static void two_may_fetch(struct bench *bench)
{
    furthest_may_not(bench);
    struct member *other = &bench->cluster.members[index_of(bench, W)];
    other->kind = NODE_DATA;
    other->priority = 100;
    other->directory.no = 99;
    has_data(report(bench, W), &bench->cluster, MISSED - 1);
    bench->cluster.requirements[0].k = 2;
}

static int32_t next_fetcher(struct bench *bench, int64_t now_us)
{
    leader_decide(&bench->cluster, &bench->view, now_us, &bench->plan);
    leader_observe_plan(&bench->view, &bench->cluster, &bench->plan, now_us);
    return bench->plan.fetch.node_id;
}

static void one_copy_is_enough(void)
{
    static struct bench bench;

    two_may_fetch(&bench);
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW), C);
    report(&bench, C)->end.at = HELD;
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW + SECOND), 0);
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW + 10 * SECOND), W); /* C never reports */
}

/* B's report comes after the proposal to elect C. */
static void no_fetch_begins_beside_an_election(void)
{
    static struct bench bench;

    furthest_may_not(&bench);
    bench.view.proposed_kind = COMMAND_ELECT;
    bench.view.proposed_version = bench.cluster.version;
    bench.view.proposed_at_us = NOW - 1;
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW), 0);
    bench.cluster.version++; /* it was refused */
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW), C);
}

static void a_hindered_standby_copies_last(void)
{
    static struct bench bench;

    two_may_fetch(&bench);
    problems_add(&bench.reports[index_of(&bench, C)].problems, PROBLEM_REPLAY_PAUSED, "replay is paused");
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW), W);
    two_may_fetch(&bench);
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW), C);
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW + 59 * SECOND), C);
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW + 61 * SECOND), W);
}

/* The copy may never succeed. The operator has run the command that status names, and does not wait for its end. */
static void a_fetch_ends_when_its_source_may_lead(void)
{
    static struct bench bench;

    furthest_may_not(&bench);
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW), C);
    report(&bench, C)->end.at = MISSED;
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW + SECOND), C);
    bench.cluster.members[index_of(&bench, B)].priority = 100;
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW + SECOND), 0);
    has_data(report(&bench, C), &bench.cluster, MISSED);
    CU_ASSERT_EQUAL(next_fetcher(&bench, NOW + SECOND), 0);
    CU_ASSERT(bench.plan.command_count == 1 && bench.plan.commands[0].elect.node_id == B);
}

/* A fetch of an earlier fence does not count. A fetch that never ends is given up. */
static void a_fetch_ends(void)
{
    static struct bench bench;

    furthest_may_not(&bench);
    bench.view.fetch = (struct fetch){ .token = bench.cluster.token, .node_id = C, .from = B, .since_us = NOW - 1 };
    bench.view.fetch.timeline.no = AGREED_TIMELINE;
    bench.view.fetch.position.at = HELD;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.fetch.since_us == NOW - 1);
    bench.view.fetch.since_us = bench.view.fetch.reached_us = NOW - 3600 * SECOND;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.fetch.since_us == NOW - 3600 * SECOND); /* it has advanced */
    bench.view.fetch.reached = bench.plan.fetch.reached;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.fetch.since_us != NOW - 3600 * SECOND);
    bench.view.fetch.since_us = NOW - 1;
    report(&bench, B)->fence.data = false; /* there is nothing to copy any more */
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.fetch.node_id, 0);
    report(&bench, B)->fence.data = true;
    bench.view.fetch.token.no--;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.fetch.node_id == 0 || token_is(bench.plan.fetch.token, bench.cluster.token));
}

/* B is the most advanced and fails after each election. C is behind on the same history. */
static void winner_fails(struct bench *bench, uint32_t count)
{
    furthest_may_not(bench);
    bench->cluster.members[index_of(bench, B)].priority = 100;
    uint32_t mask = 1u << index_of(bench, B);
    bench->view.failures = (struct failures){ .mask = mask, .avoid = mask, .count = count, .at_us = NOW };
}

/* The time from the failure to the next election, in tenths of a second; 0: not within two minutes. */
static int64_t elected_after(struct bench *bench, int32_t *ret_winner)
{
    for (int64_t tenths = 1; tenths <= 1200; tenths++) {
        for (uint32_t i = 0; i < bench->cluster.member_count; i++)
            bench->view.peers[i].age_us = 1000;
        leader_decide(&bench->cluster, &bench->view, NOW + tenths * SECOND / 10, &bench->plan);
        bench->view.fetch = bench->plan.fetch;
        *ret_winner = bench->plan.command_count ? bench->plan.commands[0].elect.node_id : 0;
        if (bench->plan.command_count)
            return tenths;
        CU_ASSERT_EQUAL(bench->plan.why, WHY_ELECT_AGAIN);
    }
    return 0;
}

/* Each try uses up a token, a timeline and records. So a failed winner is tried again after growing pauses. */
static void a_failed_winner_is_tried_after_a_pause(void)
{
    static struct bench bench;
    static const int64_t tenths[] = { 10, 51, 51, 80, 160, 320, 600, 600, 600 }; /* C has 5 s for its copy */
    int32_t winner;

    for (uint32_t i = 0; i < ARRAY_LEN(tenths); i++) {
        winner_fails(&bench, i + 1);
        CU_ASSERT_EQUAL(elected_after(&bench, &winner), tenths[i]);
        CU_ASSERT_EQUAL(winner, B);
    }
    winner_fails(&bench, 2);
    bench.view.failures.at_us = NOW - 3 * SECOND; /* the start of its server has taken so long */
    CU_ASSERT_EQUAL(elected_after(&bench, &winner), 51);
    winner_fails(&bench, 1000000);
    CU_ASSERT_EQUAL(elected_after(&bench, &winner), 600);
    winner_fails(&bench, 9);
    has_data(report(&bench, C), &bench.cluster, HELD); /* holds the same and has not failed */
    CU_ASSERT_EQUAL(elected_after(&bench, &winner), 1);
    CU_ASSERT_EQUAL(winner, C);
}

/*
 * The most advanced standby may fail for ever. Meanwhile another one fetches its WAL, and the fetch stays the same in
 * each turn.
 */
static void the_wal_of_a_failed_winner_is_fetched(void)
{
    static struct bench bench;

    winner_fails(&bench, 1);
    leader_decide(&bench.cluster, &bench.view, NOW + 1, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.fetch.node_id, 0); /* the first failure may be an accident */
    winner_fails(&bench, 3);
    leader_decide(&bench.cluster, &bench.view, NOW + 1, &bench.plan);
    CU_ASSERT(bench.plan.fetch.node_id == C && bench.plan.fetch.from == B && bench.plan.fetch.position.at == HELD);
    bench.view.fetch = bench.plan.fetch;
    struct report *fetching = report(&bench, C);
    fetching->end.at = HELD - 1;
    leader_decide(&bench.cluster, &bench.view, NOW + 2, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.fetch.since_us, NOW + 1);
    has_data(fetching, &bench.cluster, HELD);
    leader_decide(&bench.cluster, &bench.view, NOW + 3, &bench.plan);
    CU_ASSERT_FATAL(bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_ELECT);
    CU_ASSERT_EQUAL(bench.plan.commands[0].elect.node_id, C);
}

/*
 * A diverged standby cannot receive from the most advanced one. It is not asked to, because this would never end (G6).
 */
static void a_diverged_standby_does_not_fetch(void)
{
    static struct bench bench;

    furthest_may_not(&bench);
    agreed_give(&bench.cluster, A, 0);
    struct report *furthest = &bench.reports[index_of(&bench, B)];
    furthest->timeline = furthest->fence.timeline = bench.cluster.timeline_max;
    furthest->history = (struct history){ 1, { { { AGREED_TIMELINE }, { MISSED }, 0 } } };
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.fetch.node_id == C); /* it ends where the furthest's timeline began */
    furthest->history.rows[0].end.at = MISSED - 1;
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT(bench.plan.fetch.node_id == 0 && bench.plan.command_count == 0);
}

static const struct unit_test tests[] = {
    { "the winner fetches before it is elected", the_winner_fetches_before_it_is_elected },
    { "one copy is enough", one_copy_is_enough },
    { "no fetch begins beside an election", no_fetch_begins_beside_an_election },
    { "a hindered standby copies last", a_hindered_standby_copies_last },
    { "a fetch ends", a_fetch_ends },
    { "a fetch ends when its source may lead", a_fetch_ends_when_its_source_may_lead },
    { "a failed winner is tried again after a pause", a_failed_winner_is_tried_after_a_pause },
    { "another standby fetches the WAL of a failed winner", the_wal_of_a_failed_winner_is_fetched },
    { "a diverged standby does not fetch", a_diverged_standby_does_not_fetch },
};
const struct unit_suite suite_leader_fetch = UNIT_SUITE("leader_fetch", tests);
