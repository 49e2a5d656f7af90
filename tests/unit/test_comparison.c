/* test_comparison.c - different WAL is kept and does not rank, and WAL that cannot be compared changes nothing (G3.22).
 */
#include "core/node/memory.h"
#include "node_states.h"
#include "ranking_bench.h"
#include "standby_view.h"

#define SECOND_US INT64_C(1000000)

static const struct wal_record known = { .timeline = { AGREED_TIMELINE }, .checksum = 11, .end = { 2000 } };
static const struct wal_lookup nothing;
static struct bench bench;
static struct node_view view;
static struct node_plan plan;
static struct report other;
static int64_t now_us = 1000 * SECOND_US;
static uint32_t segment_bytes = 4096;

static struct wal_lookup found(uint32_t checksum)
{
    return (struct wal_lookup){ .result = LOOKUP_FOUND, .record = { known.timeline, checksum, known.end } };
}

static void answer(struct report *report, int32_t node_id, enum wal_match match)
{
    report->comparison.count = 1;
    report->comparison.answers[0] = (struct wal_answer){ node_id, match, known };
}

/* B's view. Its settings name the running primary A. */
static void begin_standby(enum pg_state state)
{
    active(&bench.cluster);
    other = (struct report){ .node_id = A,
                             .token = bench.cluster.token,
                             .pg_state = PG_PRIMARY,
                             .timeline = known.timeline,
                             .end = { 5000 },
                             .release.format_max = FORMAT_NEWEST };
    view = standby_view(&bench.cluster, B, &other);
    view.pg = (struct pg_status){ .state = state,
                                  .timeline = known.timeline,
                                  .end = known.end,
                                  .conf_present = true,
                                  .conf = { .upstream = A, .token = bench.cluster.token } };
    view.comparison = (struct comparison_memory){ .directory = view.directory, .last = known };
    view.high_water =
        (struct high_water){ .directory = view.directory, .end = { known.timeline, known.end }, .record = known };
}

static enum act_kind decide(void)
{
    node_decide(&bench.cluster, &view, now_us, &plan);
    node_observe_plan(&view, &bench.cluster, &plan, now_us);
    return plan.action.kind;
}

static void a_standby_attaches_unless_the_answer_is_bad(void)
{
    for (enum wal_match match = MATCH_UNKNOWN; match <= MATCH_DAMAGED; match++) {
        begin_standby(PG_STOPPED);
        CU_ASSERT_EQUAL(decide(), ACT_NONE);
        answer(&other, B, match);
        CU_ASSERT(decide() == ACT_START_STANDBY && plan.action.conf.upstream == (match <= MATCH_SAME ? A : 0));
        CU_ASSERT_EQUAL(plan.keeps_commits, match == MATCH_DIFFERENT);
        answer(&other, B, MATCH_UNKNOWN); /* the primary has recycled that segment */
        CU_ASSERT(decide() == ACT_START_STANDBY && plan.action.conf.upstream == (match == MATCH_DIFFERENT ? 0 : A));
    }
}

static void a_missing_answer_is_no_mismatch(void)
{
    begin_standby(PG_STOPPED);
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    now_us += 60 * SECOND_US;
    CU_ASSERT(decide() == ACT_START_STANDBY && plan.action.conf.upstream == A);
    begin_standby(PG_STOPPED);
    other.release.format_max = 5;
    CU_ASSERT(decide() == ACT_START_STANDBY && plan.action.conf.upstream == A);
}

static void a_running_standby_leaves_a_bad_upstream(void)
{
    begin_standby(PG_STANDBY);
    answer(&other, B, MATCH_DAMAGED);
    other.comparison.unrecoverable = true;
    CU_ASSERT(decide() == ACT_DETACH && plan.why == WHY_UPSTREAM_DAMAGED && !plan.waiting[0]);
    answer(&other, B, MATCH_DIFFERENT);
    CU_ASSERT(decide() == ACT_DETACH && view.high_water.forked && high_water_check(&view).is_short);
}

static void the_mark_rises_only_over_its_own_record(void)
{
    const struct wal_lookup lookups[] = {
        found(11), { .result = LOOKUP_MISSING }, found(12), { .result = LOOKUP_RESET }
    };
    char text[TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(lookups); i++) {
        begin_standby(PG_STANDBY);
        view.pg.flushed.at = view.pg.end.at = 9000;
        view.evidence = (struct mark_evidence){ .expected = known, .found = lookups[i] };
        high_water_observe_status(&view, &bench.cluster);
        CU_ASSERT(high_water_describe(&view, text) == (i >= 2) && view.high_water.end.lsn.at == (i >= 2 ? 2000 : 9000));
    }
    CU_ASSERT(decide() == ACT_DETACH && !plan.keeps_commits);
}

static void a_standby_that_ran_as_a_primary_is_marked(void)
{
    begin_standby(PG_STOPPED);
    view.pg.was_primary = view.high_water.wrote = true; /* a cold copy of the primary, which has not run yet */
    high_water_observe_status(&view, &bench.cluster);
    CU_ASSERT_FALSE(high_water_differs(&view));
    view.high_water.wrote = false;
    high_water_observe_status(&view, &bench.cluster);
    CU_ASSERT(high_water_differs(&view) && decide() != ACT_START_STANDBY);
    answer(&other, B, MATCH_SAME);
    for (view.wal.end.lsn.at = 2008; view.wal.end.lsn.at >= 2000; view.wal.end.lsn.at -= 8) {
        high_water_observe_others(&view, &bench.cluster);
        CU_ASSERT_EQUAL(high_water_differs(&view), view.wal.end.lsn.at != known.end.at);
    }
}

/* What a running primary with this end of WAL answers, by a status that is older or newer than the question. */
static enum wal_match judge(uint64_t end, bool newer, struct wal_lookup at, struct wal_lookup next)
{
    struct wal_question question = { .answer = { B, MATCH_PENDING, known }, .asked_at_us = now_us };

    view.pg = (struct pg_status){ .state = PG_PRIMARY,
                                  .timeline = known.timeline,
                                  .end = { end },
                                  .flushed = { end },
                                  .at_us = newer ? now_us + 1 : now_us - 1 };
    view.pg.wal.room.segment_bytes = segment_bytes;
    comparison_answer(&view, &question, at, next);
    return question.answer.match;
}

static void a_primary_judges_only_what_it_knows(void)
{
    const struct wal_lookup invalid = { .result = LOOKUP_INVALID };

    CU_ASSERT_EQUAL(judge(1000, false, found(11), nothing), MATCH_SAME);
    CU_ASSERT_EQUAL(judge(1000, false, invalid, nothing), MATCH_PENDING);
    CU_ASSERT_EQUAL(judge(1000, true, invalid, nothing), MATCH_DIFFERENT);
    CU_ASSERT_EQUAL(judge(2000, true, found(12), nothing), MATCH_DIFFERENT);
    CU_ASSERT_EQUAL(judge(2000, true, found(11), invalid), MATCH_SAME);
    CU_ASSERT_EQUAL(judge(3000, true, found(11), invalid), MATCH_DAMAGED);
    CU_ASSERT_EQUAL(judge(3000, true, invalid, nothing), MATCH_DAMAGED);
    CU_ASSERT_EQUAL(judge(3000, true, (struct wal_lookup){ .result = LOOKUP_MISSING }, nothing), MATCH_UNKNOWN);
    segment_bytes = 1000; /* the record is a switch, and its padding is not flushed yet */
    CU_ASSERT_EQUAL(judge(1500, true, found(11), nothing), MATCH_SAME);
    CU_ASSERT_EQUAL(judge(1500, true, nothing, nothing), MATCH_UNKNOWN);
    CU_ASSERT_EQUAL(judge(900, true, nothing, nothing), MATCH_DIFFERENT);
}

static void longer_wal_wins_only_if_it_is_the_same(void)
{
    for (enum wal_match match = MATCH_UNKNOWN; match <= MATCH_DIFFERENT; match++) {
        fenced_bench(&bench, 0);
        add_report(&bench, A, HELD);
        add_report(&bench, B, (struct lsn){ 9000 });
        report_of(&bench, A)->comparison.last = known;
        answer(report_of(&bench, B), A, match);
        make_ranking(&bench);
        CU_ASSERT_EQUAL(bench.ranking.winner, match == MATCH_DIFFERENT ? A : B);

        fenced_bench(&bench, 2);
        add_report(&bench, B, (struct lsn){ 9000 });
        add_report(&bench, C, HELD);
        add_report(&bench, D, MISSED);
        report_of(&bench, C)->comparison = (struct comparison_report){ .last = known, .watched = true };
        answer(report_of(&bench, B), C, match);
        make_ranking(&bench);
        CU_ASSERT_EQUAL(bench.ranking.winner, match == MATCH_DIFFERENT ? C : B);
    }
    report_of(&bench, C)->comparison.watched = false;
    make_ranking(&bench);
    CU_ASSERT_FALSE(bench.ranking.covered);
}

static const struct unit_test tests[] = {
    { "a standby attaches unless the answer is bad", a_standby_attaches_unless_the_answer_is_bad },
    { "a missing answer is no mismatch", a_missing_answer_is_no_mismatch },
    { "a running standby leaves a bad upstream", a_running_standby_leaves_a_bad_upstream },
    { "the mark rises only over its own record", the_mark_rises_only_over_its_own_record },
    { "a standby that ran as a primary is marked", a_standby_that_ran_as_a_primary_is_marked },
    { "a primary judges only what it knows", a_primary_judges_only_what_it_knows },
    { "longer WAL wins only if it is the same", longer_wal_wins_only_if_it_is_the_same },
};
const struct unit_suite suite_comparison = UNIT_SUITE("comparison", tests);
