/* test_comparison.c - different WAL is kept and does not rank, and the last good copy stays (G3.22 to G3.25). */
#include "comparison_bench.h"
#include "core/assess/last_copy.h"
#include "core/node/facts/comparison.h"
#include "core/node/facts/damage.h"
#include "core/node/facts/high_water.h"
#include "core/node/observe/observe.h"

static const struct wal_lookup nothing;
static uint32_t segment_bytes = 4096;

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

static void a_standby_leaves_a_primary_with_foreign_wal(void)
{
    begin_standby(PG_STANDBY);
    answer(&other, B, MATCH_SAME);
    CU_ASSERT(decide() != ACT_DETACH);
    other.comparison.foreign = true;
    CU_ASSERT(decide() == ACT_DETACH && !plan.keeps_commits);
}

static void an_overwritten_standby_is_not_restarted(void)
{
    struct wal_lookup lookup = found(11);

    begin_standby(PG_STANDBY);
    view.pg.replayed = known.end;
    comparison_observe(&view, now_us);
    comparison_take_last(&view, known, lookup);
    CU_ASSERT_FALSE(comparison_is_fragile(&view));
    lookup.record.end.at += 8;
    comparison_take_last(&view, known, lookup);
    CU_ASSERT(decide() == ACT_DETACH && plan.keeps_commits);
    CU_ASSERT_EQUAL(comparison_plan_saving(&view, &bench.cluster, now_us), SAVING_NOTHING);
    view.pg.conf.upstream = 0;
    view.pg.conf_loaded = true;
    CU_ASSERT_EQUAL(comparison_plan_saving(&view, &bench.cluster, now_us), SAVING_MEND);
    view.restart = RESTART_STOP;
    for (int mended = 0; mended <= 1; mended++) {
        comparison_begin_saving(&view, SAVING_MEND);
        comparison_end_saving(&view, mended);
        CU_ASSERT_EQUAL(comparison_plan_saving(&view, &bench.cluster, now_us), SAVING_NOTHING);
        CU_ASSERT_EQUAL(decide(), mended ? ACT_STOP : ACT_NONE);
    }
}

static void only_a_server_that_can_restart_reports_its_fork(void)
{
    begin_standby(PG_STANDBY);
    agreed_do_fence(&bench.cluster);
    view.pg.conf = (struct pg_conf){ .token = bench.cluster.token };
    view.pg.system_identifier = AGREED_SYSTEM;
    view.high_water.forked = view.pg.conf_loaded = view.pg.end_final = view.pg.replay_starved = true;
    view.pg.replayed.at = 1500;
    comparison_observe(&view, now_us);
    CU_ASSERT(decide() == ACT_NONE && !plan.fence.data);
    view.pg.has_received = false;
    CU_ASSERT(decide() == ACT_NONE && plan.fence.data && plan.fence.end.at == 1500);
}

static void a_replaced_record_is_kept_unless_the_primary_has_it(void)
{
    for (enum wal_match match = MATCH_UNKNOWN; match <= MATCH_SAME; match++) {
        begin_standby(PG_STANDBY);
        view.evidence = (struct mark_evidence){ .expected = known, .found = found(12) };
        high_water_observe_status(&view, &bench.cluster);
        answer(&other, B, match);
        CU_ASSERT_EQUAL(decide(), match == MATCH_SAME ? ACT_STOP : ACT_DETACH);
        CU_ASSERT_EQUAL(plan.keeps_commits, match != MATCH_SAME);
    }
}

static void only_a_damaged_standby_waits_for_the_saved_wal(void)
{
    begin_standby(PG_STOPPED);
    answer(&other, B, MATCH_SAME);
    view.pg.replayed = known.end;
    comparison_begin_saving(&view, SAVING_WRITE);
    CU_ASSERT_EQUAL(decide(), ACT_START_STANDBY);
    view.wal.stuck.at = known.end;
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    comparison_end_saving(&view, true);
    CU_ASSERT_EQUAL(decide(), ACT_START_STANDBY);
}

static bool is_suspect(void)
{
    high_water_observe_status(&view, &bench.cluster);
    continuity_observe_others(&view, &bench.cluster);
    return high_water_check(&view).is_short;
}

/* Lets the other node ask for its record, and returns the answer. */
static enum wal_match be_asked(struct wal_lookup at)
{
    const uint32_t index = other.node_id == A ? 0 : 1;

    view.reports[index] = &other;
    other.comparison.last = known;
    view.pg.at_us++;
    CU_ASSERT(comparison_take_question(&view, &bench.cluster, index, now_us));
    comparison_answer(&view, &view.comparison.questions[index], at, nothing);
    return view.comparison.questions[index].answer.match;
}

static void a_missing_segment_counts_only_after_a_run_by_hand(void)
{
    const struct wal_lookup missing = { .result = LOOKUP_MISSING };

    for (unsigned i = 0; i < 8; i++) {
        const bool primary = i & 1;
        const bool restarted = i & 2;
        const bool slotless = i & 4;
        begin_recycled(primary ? A : B, restarted, slotless);
        view.evidence.found.has_marker = !restarted;
        CU_ASSERT_EQUAL(is_suspect(), restarted && (slotless || primary));
        CU_ASSERT_EQUAL(be_asked(missing), restarted && !primary ? MATCH_DIFFERENT : MATCH_UNKNOWN);
        CU_ASSERT_EQUAL(is_suspect(), restarted && (slotless || primary));
        CU_ASSERT(be_asked(found(11)) == MATCH_SAME && !is_suspect());
    }
    begin_recycled(A, true, true);
    view.wal.continuity.own_start = true;
    CU_ASSERT_FALSE(is_suspect());
    begin_recycled(A, true, true);
    bench.cluster.requirements[0].k = 0;
    CU_ASSERT(!is_suspect() && view.high_water.continuity.blind.no != 0);
    begin_recycled(B, true, true);
    bench.cluster.pause = PAUSE_ON;
    CU_ASSERT_FALSE(is_suspect());
    bench.cluster.pause = PAUSE_OFF;
    CU_ASSERT(is_suspect());
    for (unsigned i = 0; i < 4; i++) { /* single-user mode, or only a clean stop; a pause makes no difference */
        const bool has_marker = i & 1;
        begin_recycled(A, false, false);
        view.evidence.found.has_marker = has_marker;
        view.pg.clean = true;
        bench.cluster.pause = i & 2 ? PAUSE_ON : PAUSE_OFF;
        CU_ASSERT_EQUAL(is_suspect(), !has_marker);
    }
    begin_recycled(A, false, false);
    view.high_water = (struct high_water){ 0 };
    CU_ASSERT(!is_suspect() && be_asked(missing) == MATCH_UNKNOWN && is_suspect());
}

static void a_suspect_raises_no_alarm_before_the_answer(void)
{
    char text[TEXT_SIZE];

    begin_recycled(B, true, true);
    view.comparison.last = known;
    CU_ASSERT(is_suspect() && !high_water_describe(&view, text));
    other.pg_state = PG_STOPPED; /* then no answer will come */
    CU_ASSERT(high_water_describe(&view, text));
    view.primary = NULL;
    CU_ASSERT(high_water_describe(&view, text));
    view.primary = &other;
    other.pg_state = PG_PRIMARY;
    answer(&other, B, MATCH_UNKNOWN);
    CU_ASSERT(is_suspect() && high_water_describe(&view, text));
    view.pg.receiver_streaming = true;
    CU_ASSERT(is_suspect() && !high_water_describe(&view, text));
}

static void a_stream_proves_the_wal_of_a_booted_primary(void)
{
    begin_recycled(A, false, false);
    view.evidence.found.has_marker = true;
    CU_ASSERT(!is_suspect() && view.high_water.continuity.unproved.at == 9000);
    view.pg.state = PG_PRIMARY;
    view.pg.wal.room.oldest.at = 8000;
    view.pg.walsender_count = 1;
    (void)text_copy(view.pg.walsenders[0].name, NAME_SIZE, cluster_member(&bench.cluster, B)->name);
    view.pg.walsenders[0].flushed = view.pg.walsenders[0].replayed = known.end; /* its request is about to fail */
    CU_ASSERT(!is_suspect() && view.high_water.continuity.unproved.at == 9000);
    view.pg.walsenders[0].flushed.at = 8500; /* its replay may be delayed */
    CU_ASSERT(!is_suspect() && view.high_water.continuity.unproved.at == 0);
}

static void the_operator_chooses_after_a_run_by_hand(void)
{
    fenced_bench(&bench, 2);
    add_report(&bench, A, (struct lsn){ 9000 });
    add_report(&bench, B, HELD);
    add_report(&bench, C, MISSED);
    add_report(&bench, D, MISSED);
    report_of(&bench, A)->wal_check.is_short = report_of(&bench, A)->comparison.foreign = true;
    make_ranking(&bench);
    CU_ASSERT_EQUAL(bench.ranking.winner, B);
    report_of(&bench, A)->comparison.suspect = true;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == 0 && !bench.ranking.covered);
    bench.cluster.operation.overrides.accepted = true;
    make_ranking(&bench);
    CU_ASSERT_EQUAL(bench.ranking.winner, B);
    bench.cluster.operation.overrides.accepted = false;
    bench.cluster.members[index_of(&bench, A)].written_off = true;
    make_ranking(&bench);
    CU_ASSERT_EQUAL(bench.ranking.winner, B);
    bench.cluster.primary.node_id = E; /* the replaced primary is no member any more */
    make_ranking(&bench);
    CU_ASSERT_EQUAL(bench.ranking.winner, B);
}

/* The primary has removed the WAL that this stopped standby needs, and rejoin allows a clone. */
static void begin_left_behind(void)
{
    begin_standby(PG_STOPPED);
    answer(&other, B, MATCH_UNKNOWN);
    other.wal.oldest.at = 4096;
    view.rejoin = REJOIN_CLONE;
    view.wal_gone_under = bench.cluster.token;
    view.high_water.confirmed = view.high_water.end;
}

static void only_evidence_prevents_an_automatic_clone(void)
{
    begin_left_behind();
    CU_ASSERT_EQUAL(decide(), ACT_CLONE);
    other.comparison.unproved = known.end;
    CU_ASSERT_EQUAL(decide(), ACT_CLONE);
    other.comparison.unproved.at--;
    CU_ASSERT_EQUAL(decide(), ACT_START_STANDBY);
    view.high_water.confirmed.lsn.at = 0;
    CU_ASSERT_EQUAL(decide(), ACT_CLONE);
    other.comparison.unrecoverable = true;
    CU_ASSERT_EQUAL(decide(), ACT_START_STANDBY);
    begin_left_behind();
    problems_add(&other.problems, PROBLEM_CHECKSUM_FAILURES, "a page");
    CU_ASSERT(decide() == ACT_CLONE && !plan.action.discard && !plan.action.may_copy);
    CU_ASSERT_EQUAL(last_copy_find(GIVE_UP_OLD_DATA, &bench.cluster.members[1], NULL, &other), LAST_COPY_OF_PAGES);
    CU_ASSERT_EQUAL(last_copy_find(GIVE_UP_WAL, &bench.cluster.members[1], NULL, &other), LAST_COPY_NO);
    view.pg.state = PG_ABSENT;
    CU_ASSERT_EQUAL(decide(), ACT_CLONE);
}

static void a_node_takes_its_data_back_when_its_clone_is_over(void)
{
    const struct pg_result damaged = { .kind = ACT_CLONE, .code = -(int)ERR_BACKUP, .source_damaged = true };
    struct reinit *order = &bench.cluster.members[1].reinit;

    begin_left_behind();
    view.pg.state = PG_ABSENT;
    view.pg.set_aside = SET_ASIDE_AUTOMATICALLY;
    CU_ASSERT_EQUAL(decide(), ACT_CLONE);
    view.acting_token = bench.cluster.token;
    keeping_observe_result(&view, &damaged, now_us);
    CU_ASSERT_EQUAL(decide(), ACT_TAKE_BACK);
    view.pg.set_aside = SET_ASIDE_NOTHING;
    CU_ASSERT(decide() == ACT_NONE && plan.why == WHY_STANDBY_LAST_COPY);
    view.pg.set_aside = SET_ASIDE_BY_ORDER;
    *order = (struct reinit){ .at = 1, .step = REINIT_CHECKED };
    CU_ASSERT_EQUAL(decide(), ACT_CLONE);
    view.damaged_source.under.no = 0;
    order->step = REINIT_FAILED;
    CU_ASSERT_EQUAL(decide(), ACT_TAKE_BACK);
    order->step = REINIT_CHECKED;
    agreed_do_fence(&bench.cluster);
    CU_ASSERT_EQUAL(decide(), ACT_NONE);
    now_us += 60 * SECOND_US;
    CU_ASSERT_EQUAL(decide(), ACT_TAKE_BACK);
}

static const struct unit_test tests[] = {
    { "a standby attaches unless the answer is bad", a_standby_attaches_unless_the_answer_is_bad },
    { "a missing answer is no mismatch", a_missing_answer_is_no_mismatch },
    { "a running standby leaves a bad upstream", a_running_standby_leaves_a_bad_upstream },
    { "the mark rises only over its own record", the_mark_rises_only_over_its_own_record },
    { "a standby that ran as a primary is marked", a_standby_that_ran_as_a_primary_is_marked },
    { "a primary judges only what it knows", a_primary_judges_only_what_it_knows },
    { "longer WAL wins only if it is the same", longer_wal_wins_only_if_it_is_the_same },
    { "a standby leaves a primary with foreign WAL", a_standby_leaves_a_primary_with_foreign_wal },
    { "an overwritten standby is not restarted", an_overwritten_standby_is_not_restarted },
    { "only a server that can restart reports its fork", only_a_server_that_can_restart_reports_its_fork },
    { "a replaced record is kept unless the primary has it", a_replaced_record_is_kept_unless_the_primary_has_it },
    { "only a damaged standby waits for the saved WAL", only_a_damaged_standby_waits_for_the_saved_wal },
    { "a missing segment counts only after a run by hand", a_missing_segment_counts_only_after_a_run_by_hand },
    { "a suspect raises no alarm before the answer", a_suspect_raises_no_alarm_before_the_answer },
    { "a stream proves the WAL of a booted primary", a_stream_proves_the_wal_of_a_booted_primary },
    { "the operator chooses after a run by hand", the_operator_chooses_after_a_run_by_hand },
    { "only evidence prevents an automatic clone", only_evidence_prevents_an_automatic_clone },
    { "a node takes its data back when its clone is over", a_node_takes_its_data_back_when_its_clone_is_over },
};
const struct unit_suite suite_comparison = UNIT_SUITE("comparison", tests);
