/* test_promotion_steps.c - each condition of a promotion: whom it waits for, which WAL it keeps, and who confirms. */
#include "promotion_bench.h"

/* Each case changes one thing about a forced promotion, before the hold or under it. */
#define UNHELD(...) (begin(false), __VA_ARGS__, next_step())
#define HELD(...) (begin(true), __VA_ARGS__, next_step())
#define MEMBER(node) cluster.members[(node) - A]
#define BIT(node) (1U << ((node) - A))

static void seen_source(int32_t node, uint64_t end, int64_t contact_ms)
{
    reports[node].source.end = (struct wal_point){ { AGREED_TIMELINE }, { end } };
    reports[node].source.contact_ms = contact_ms;
}

static void the_nodes_pool_what_they_know_of_the_source(void)
{
    (void)HELD(reports[A].source.writable = true, reports[A].source.answer = ANSWER_GIVEN);
    CU_ASSERT(promotion.source.writable && promotion.source.answer == ANSWER_GIVEN && promotion.source.end.lsn.at == 0);
    (void)HELD(reports[A].source.writable = true, reports[A].source.fresh = false);
    CU_ASSERT(elects(A) && !promotion.source.writable);
    (void)HELD(seen_source(A, END + 5, 500), seen_source(B, END + 1, 100));
    CU_ASSERT(promotion.source.end.lsn.at == END + 5 && promotion.source.contact_ms == 100 && !promotion.forgoes_wal);
    (void)HELD(seen_source(A, END, 100), seen_source(B, END, 500));
    CU_ASSERT_EQUAL(promotion.source.contact_ms, 100);
    CU_ASSERT_EQUAL(UNHELD(seen_source(A, END, 100), reports[A].token.no--), PROMOTION_AWAITS_NODE);
    CU_ASSERT_EQUAL(promotion.source.contact_ms, -1);
    (void)HELD(reports[C].source.end.timeline.no = AGREED_TIMELINE + 2);
    CU_ASSERT_EQUAL(promotion.command.take_over.seen.no, AGREED_TIMELINE + 2);
}

static void hang(int32_t node)
{
    reports[node].service.hindered = HINDERED(STALL);
}

static void a_node_that_is_left_out_shows_what_the_source_wrote(void)
{
    CU_ASSERT((UNHELD(hang(C)), promotion.source.end.lsn.at == END));
    CU_ASSERT((UNHELD(hang(C), reports[C].source.usable = false), promotion.source.end.lsn.at == 0));
    CU_ASSERT((UNHELD(hang(C), seen_source(A, END + 5, 0)), promotion.source.end.lsn.at == END + 5));
    CU_ASSERT((UNHELD(hang(C), reports[A].source.end.timeline.no = AGREED_TIMELINE + 1),
               promotion.source.end.timeline.no == AGREED_TIMELINE + 1));
}

static void read_archive(enum source_state state)
{
    cluster.following.link.archive[0] = 'x';
    reports[A].source.state = state;
    reports[B].source.state = reports[C].source.state = FOLLOW_UNREACHED;
}

static void only_a_backlog_delays_the_hold(void)
{
    CU_ASSERT_EQUAL(UNHELD(read_archive(FOLLOW_STARTING)), PROMOTION_AWAITS_NODE);
    CU_ASSERT_EQUAL(UNHELD(read_archive(FOLLOW_ARCHIVE), wish.skips_archive = true), PROMOTION_PROPOSES);
    CU_ASSERT_EQUAL(UNHELD(read_archive(FOLLOW_ARCHIVE), reports[A].source.drained = true), PROMOTION_PROPOSES);
    (void)UNHELD(read_archive(FOLLOW_ARCHIVE), reports[B].source.drained = true, reports[B].source.usable = false);
    CU_ASSERT(waits(300));
    (void)UNHELD(read_archive(FOLLOW_ARCHIVE), reports[B].source.drained = true, hang(B));
    CU_ASSERT(waits(300));
    (void)HELD(read_archive(FOLLOW_HELD), wish.skips_archive = true, reports[A].fence.data = false);
    CU_ASSERT(!waits(PROMOTION_PATIENCE_S) && elects(B));
}

#define FAVORITE_WAITS(...) (begin_with_slow_favorite(), __VA_ARGS__, waits(3))

static void only_a_ready_node_replaces_the_preferred_one(void)
{
    CU_ASSERT(!FAVORITE_WAITS(MEMBER(A).manual = true));
    CU_ASSERT(!FAVORITE_WAITS(MEMBER(C).priority++));
    CU_ASSERT(FAVORITE_WAITS(MEMBER(C).priority++, MEMBER(C).manual = true));
    CU_ASSERT(FAVORITE_WAITS(MEMBER(C).priority++, reports[C].source.usable = false));
}

static void the_short_wait_begins_with_the_proof(void)
{
    (void)PLANNED(reports[A].fence.data = false, set_end(C, END - 500));
    CU_ASSERT(!waits(2));
    (void)PLANNED(reports[A].fence.data = reports[B].source.usable = false, set_end(C, END - 500));
    CU_ASSERT(waits(10));
    reports[B].source.usable = true;
    CU_ASSERT(waits(1));
    reports[B].source.usable = false;
    CU_ASSERT(waits(5));
    (void)PLANNED(sight.now_us = SECOND);
    sight.now_us += 10 * SECOND;
    reports[A].fence.data = false;
    CU_ASSERT(waits(1) && !waits(1));
    (void)HELD(reports[A].fence.data = false, set_end(B, END));
    CU_ASSERT(waits(10)); /* a forced promotion has no proof */
}

static void a_witness_is_never_awaited(void)
{
    static const struct report witness = { .node_id = W };

    (void)HELD(sight.peers[3].report = &witness);
    sight.now_us += PROMOTION_PATIENCE_S * SECOND;
    CU_ASSERT(elects(A) && promotion.left_out == 0);
}

static void name_records(uint32_t of_a, uint32_t of_b, uint64_t end)
{
    reports[A].comparison.last = (struct wal_record){ { AGREED_TIMELINE }, of_a, { end } };
    reports[B].comparison.last = (struct wal_record){ { AGREED_TIMELINE }, of_b, { end } };
    reports[B].source.contradicts = true;
}

static void only_the_same_last_record_ends_a_doubt(void)
{
    CU_ASSERT_EQUAL(UNHELD(name_records(7, 7, END)), PROMOTION_PROPOSES);
    CU_ASSERT_EQUAL(UNHELD(name_records(7, 8, END)), PROMOTION_NEEDS_CHOICE);
    CU_ASSERT_EQUAL(UNHELD(name_records(0, 0, END)), PROMOTION_NEEDS_CHOICE);
    CU_ASSERT_EQUAL(UNHELD(name_records(7, 7, END - 1)), PROMOTION_NEEDS_CHOICE);
    CU_ASSERT_EQUAL(UNHELD(name_records(7, 7, END), set_end(A, END + 1)), PROMOTION_NEEDS_CHOICE);
    (void)HELD(reports[A].comparison.last.end.at = END);
    CU_ASSERT(elects(A)); /* it need not compare its WAL with itself */
}

static void the_settings_choose_between_equals(void)
{
    CU_ASSERT((HELD(MEMBER(A).manual = true), elects(B)));
    CU_ASSERT((HELD(MEMBER(C).priority++), elects(C)));
    CU_ASSERT((HELD(MEMBER(A).node_id = reports[A].node_id = 7), elects(B)));
    CU_ASSERT_EQUAL(HELD(wish.node_id = A, MEMBER(A).replication.apply_delay_ms = 1), PROMOTION_NO_NODE);
    CU_ASSERT_EQUAL(HELD(wish.node_id = A, MEMBER(A).being_removed = true), PROMOTION_NO_NODE);
}

/* A is wanted, and C has found that B's last record differs from its own WAL. */
static void let_c_contradict_b(uint64_t end_of_b)
{
    wish.node_id = A;
    set_end(B, end_of_b);
    set_end(C, END + 2);
    reports[B].comparison.last = (struct wal_record){ { AGREED_TIMELINE }, 7, { end_of_b } };
    reports[C].comparison.count = 1;
    reports[C].comparison.answers[0] = (struct wal_answer){ B, MATCH_DIFFERENT, reports[B].comparison.last };
}

static void only_undisputed_wal_is_copied(void)
{
    const struct hold *hold = &promotion.command.follow.hold;

    (void)UNHELD(let_c_contradict_b(END + 1));
    CU_ASSERT(holds() && promotion.differing == (BIT(B) | BIT(C)) && hold->from == A && hold->node_id == 0);
    CU_ASSERT((UNHELD(let_c_contradict_b(END - 1)), promotion.differing == BIT(C)));
    (void)UNHELD(wish.node_id = A, reports[B].source.contradicts = true, set_end(C, END + 1));
    CU_ASSERT(promotion.differing == BIT(B) && hold->from == C);
    CU_ASSERT((UNHELD(wish.node_id = A, set_end(B, END + 2), set_end(C, END + 1)), hold->from == B));
}

static void the_end_is_proved_under_the_hold(void)
{
    CU_ASSERT_EQUAL(UNHELD(wish.source_end.at = END), PROMOTION_PROPOSES);
    CU_ASSERT_EQUAL(UNHELD(wish.source_end.at = END, wish.awaits_end = true), PROMOTION_LACKS_END);
    CU_ASSERT_EQUAL(PLANNED(wish.source_end.at = END, seen_source(A, END + 120, 0)), PROMOTION_LACKS_END);
}

#define CONFIRMING(...) (HELD(__VA_ARGS__), promotion.command.take_over.requirement.count)

static void only_sound_standbys_confirm_the_first_commits(void)
{
    CU_ASSERT_EQUAL(CONFIRMING(cluster.policy.durability = DURABILITY_ASYNC), 0);
    CU_ASSERT_EQUAL(CONFIRMING(MEMBER(C).directory.no = reports[C].fence.directory.no = 0), 1);
    CU_ASSERT_EQUAL(CONFIRMING(MEMBER(C).registered = false), 1);
    CU_ASSERT_EQUAL(CONFIRMING(MEMBER(C).being_removed = true), 1);
    CU_ASSERT_EQUAL(CONFIRMING(MEMBER(C).written_off = true), 1);
    CU_ASSERT_EQUAL(CONFIRMING(MEMBER(C).replication.nosync = true), 1);
}

static void paused_replay_ends_only_a_late_forced_promotion(void)
{
    (void)HELD(wish.node_id = A, reports[A].fence.data = false,
               problems_add(&reports[A].problems, PROBLEM_REPLAY_PAUSED, "paused"));
    CU_ASSERT(waits(1));
    wish.source_end.at = CHECKPOINT;
    CU_ASSERT(waits(PROMOTION_PATIENCE_S));
}

static void a_hold_begins_again_only_for_a_lost_copy(void)
{
    CU_ASSERT_EQUAL(HELD(cluster.following.hold.from = C, sight.peers[2].report = NULL, reports[B].fence.data = false),
                    PROMOTION_AWAITS_NODE);
    (void)HELD(cluster.following.hold.from = C, cluster.following.hold.node_id = A, sight.peers[2].report = NULL);
    CU_ASSERT(elects(A));
}

static uint32_t count_rewinds(void)
{
    return promotion_offer_rewind(&sight, &promotion.command) ? promotion.command.follow.consent.count : 0;
}

static void fork_both(void)
{
    begin(false);
    reports[A].source.fork.at = reports[B].source.fork.at = 100;
    reports[A].source.end.timeline.no = reports[B].source.end.timeline.no = reports[C].source.end.timeline.no = 9;
}

static void a_consent_names_the_nodes_of_one_timeline(void)
{
    CU_ASSERT((fork_both(), count_rewinds() == 2));
    CU_ASSERT((fork_both(), reports[B].token.no--, count_rewinds() == 1));
    CU_ASSERT((fork_both(), reports[B].source.end.timeline.no++, count_rewinds() == 1));
    CU_ASSERT((fork_both(), cluster.following.link = (struct source_link){ 0 }, cluster.operation.kind = OPERATION_NONE,
               count_rewinds() == 0));
}

static void inconsistent_data_is_neither_promoted_nor_copied(void)
{
    (void)HELD(set_end(C, END + 1), reports[C].source.usable = false);
    CU_ASSERT(elects(A) && promotion.missing == BIT(C) && promotion.forgoes_wal);
}

static void the_time_before_the_proof_does_not_count(void)
{
    (void)PLANNED(reports[A].fence.data = false, set_end(B, END - 500), set_end(C, END - 500));
    sight.now_us += 5 * SECOND;
    set_end(B, END);
    reports[B].source.checkpoint.at = CHECKPOINT;
    CU_ASSERT(waits(1));
}

static const struct unit_test tests[] = {
    { "inconsistent data is neither promoted nor copied", inconsistent_data_is_neither_promoted_nor_copied },
    { "the time before the proof does not count", the_time_before_the_proof_does_not_count },
    { "the nodes pool what they know of the source", the_nodes_pool_what_they_know_of_the_source },
    { "a node that is left out shows what the source wrote", a_node_that_is_left_out_shows_what_the_source_wrote },
    { "only a backlog delays the hold", only_a_backlog_delays_the_hold },
    { "only a ready node replaces the preferred one", only_a_ready_node_replaces_the_preferred_one },
    { "the short wait begins with the proof", the_short_wait_begins_with_the_proof },
    { "a witness is never awaited", a_witness_is_never_awaited },
    { "only the same last record ends a doubt", only_the_same_last_record_ends_a_doubt },
    { "the settings choose between equals", the_settings_choose_between_equals },
    { "only undisputed WAL is copied", only_undisputed_wal_is_copied },
    { "the end is proved under the hold", the_end_is_proved_under_the_hold },
    { "only sound standbys confirm the first commits", only_sound_standbys_confirm_the_first_commits },
    { "paused replay ends only a late forced promotion", paused_replay_ends_only_a_late_forced_promotion },
    { "a hold begins again only for a lost copy", a_hold_begins_again_only_for_a_lost_copy },
    { "a consent names the nodes of one timeline", a_consent_names_the_nodes_of_one_timeline },
};
const struct unit_suite suite_promotion_steps = UNIT_SUITE("promotion_steps", tests);
