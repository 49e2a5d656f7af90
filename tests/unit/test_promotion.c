/* test_promotion.c - whether a standby cluster may be promoted, on which node, and with which WAL. */
#include "promotion_bench.h"

static void all_received_wal_is_kept(void)
{
    begin(false);
    CU_ASSERT(holds());
    begin(true);
    set_end(C, END + 1);
    CU_ASSERT(elects(C) && promotion.command.take_over.forced);
    wish.node_id = B;
    CU_ASSERT(holds() && promotion.command.follow.hold.node_id == B && promotion.command.follow.hold.from == C);
    reports[C].fence.data = false;
    CU_ASSERT_EQUAL(next_step(), PROMOTION_AWAITS_NODE);
    sight.peers[C - A].report = NULL;
    CU_ASSERT(elects(B) && promotion.missing == 1U << (C - A));
    wish.node_id = C;
    CU_ASSERT_EQUAL(next_step(), PROMOTION_NO_NODE);
}

static void different_histories_need_a_choice(void)
{
    begin(true);
    set_end(C, END + 500);
    reports[C].timeline.no++;
    reports[C].history =
        (struct history){ .count = 1, .rows = { { .timeline = { AGREED_TIMELINE }, .end = { END } } } };
    CU_ASSERT(elects(C));
    reports[C].history.rows[0].end.at--;
    CU_ASSERT_EQUAL(next_step(), PROMOTION_NEEDS_CHOICE);
    wish.node_id = A;
    CU_ASSERT(elects(A) && promotion.differing == 1U << (C - A));
    CU_ASSERT_EQUAL(promotion.command.take_over.seen.no, AGREED_TIMELINE + 1);
}

static void records_of_one_timeline_are_compared(void)
{
    begin(true);
    reports[B].comparison.last = (struct wal_record){ { AGREED_TIMELINE }, 7, { END } };
    set_end(A, END + 1);
    CU_ASSERT_EQUAL(next_step(), PROMOTION_AWAITS_NODE);
    reports[A].comparison.count = 1;
    reports[A].comparison.answers[0] = (struct wal_answer){ B, MATCH_SAME, reports[B].comparison.last };
    CU_ASSERT(elects(A));
    reports[A].comparison.answers[0].match = MATCH_DIFFERENT;
    CU_ASSERT_EQUAL(next_step(), PROMOTION_NEEDS_CHOICE);
}

static void a_planned_promotion_proves_the_end(void)
{
    CU_ASSERT_EQUAL(PLANNED(set_end(A, END - 500)), PROMOTION_PROPOSES);
    CU_ASSERT(elects(B) && !promotion.command.take_over.forced);
    CU_ASSERT_EQUAL(PLANNED(set_end(C, END + 1)), PROMOTION_OTHER_END);
    CU_ASSERT_EQUAL(PLANNED(wish.source_end.at = END), PROMOTION_LACKS_END);
    CU_ASSERT_EQUAL(PLANNED(cluster.following.demoted_at.at = CHECKPOINT), PROMOTION_OWN_END);
    CU_ASSERT_EQUAL(PLANNED(reports[C].source.writable = true), PROMOTION_SOURCE_WRITES);
    CU_ASSERT_EQUAL(PLANNED(reports[C].source.end.timeline.no = AGREED_TIMELINE + 1), PROMOTION_SOURCE_WRITES);
    CU_ASSERT_EQUAL(PLANNED(reports[C].source.answer = ANSWER_REFUSES), PROMOTION_SOURCE_REFUSES);
    CU_ASSERT_EQUAL(PLANNED(reports[C].source.answer = ANSWER_GIVEN), PROMOTION_PROPOSES);
    CU_ASSERT_EQUAL(PLANNED(reports[C].source.fresh = false), PROMOTION_AWAITS_NODE);
}

static void the_archive_is_replayed_first(void)
{
    begin(true);
    cluster.following.link = (struct source_link){ .archive = "fetch", .tag = "dr" };
    CU_ASSERT_EQUAL(next_step(), PROMOTION_UNDRAINED);
    wish.skips_archive = true;
    CU_ASSERT(elects(A));
    wish.skips_archive = false;
    reports[A].source.drained = true;
    CU_ASSERT(elects(A));
}

static void the_first_commits_are_confirmed(void)
{
    const struct requirement *first = &promotion.command.take_over.requirement;

    begin(true);
    CU_ASSERT(elects(A) && first->k == 1 && first->count == 2);
    sight.peers[B - A].report = sight.peers[C - A].report = NULL;
    CU_ASSERT(elects(A) && first->k == 0);
    cluster.policy.durability = DURABILITY_STRICT;
    CU_ASSERT(elects(A) && first->k == 1 && first->count == 2);
}

static void a_server_without_logins_is_held(void)
{
    begin(false);
    reports[B].timeline.no = 0;
    set_end(B, 0);
    CU_ASSERT_EQUAL(next_step(), PROMOTION_AWAITS_NODE);
    reports[B].pg_from_files = true;
    CU_ASSERT(holds() && promotion.missing == 0);
}

static void only_the_end_under_the_hold_counts(void)
{
    CU_ASSERT_EQUAL(PLANNED(reports[B].fence.end.at--), PROMOTION_AWAITS_NODE);
    CU_ASSERT_EQUAL(PLANNED(reports[B].fence.token.no--), PROMOTION_AWAITS_NODE);
    CU_ASSERT_EQUAL(PLANNED(reports[B].fence.directory.no++), PROMOTION_AWAITS_NODE);
    CU_ASSERT_EQUAL(PLANNED(reports[B].token.no--), PROMOTION_AWAITS_NODE);
    CU_ASSERT_EQUAL(PLANNED(reports[B].fence.data = reports[B].source.usable = false), PROMOTION_PROPOSES);
}

static void nodes_must_agree_about_the_source(void)
{
    begin(true);
    reports[B].source.contradicts = true;
    CU_ASSERT_EQUAL(next_step(), PROMOTION_NEEDS_CHOICE);
    reports[A].source.contradicts = reports[C].source.contradicts = true;
    CU_ASSERT(elects(A));
}

static void a_late_node_is_left_out(void)
{
    begin(true);
    reports[A].fence.data = false;
    CU_ASSERT(waits(PROMOTION_PATIENCE_S - 1) && !waits(1));
    CU_ASSERT(elects(B) && promotion.left_out == 1 && promotion.silent == 0 && !promotion.forgoes_wal);
    reports[A].source.end.lsn.at = END + 1;
    CU_ASSERT(elects(B) && promotion.forgoes_wal);
    reports[B].source.writable = true; /* a source that runs is always ahead */
    CU_ASSERT(elects(B) && !promotion.forgoes_wal);
    set_end(A, END + 2);
    CU_ASSERT(elects(B) && promotion.forgoes_wal && promotion.source.end.lsn.at == END + 2);
    wish.node_id = A;
    CU_ASSERT(waits(1));
    problems_add(&reports[A].problems, PROBLEM_REPLAY_PAUSED, "paused");
    CU_ASSERT_EQUAL(next_step(), PROMOTION_PAUSED);
    reports[A].fence.data = true;
    CU_ASSERT(elects(A) && promotion.missing == 0);
}

static void a_node_that_replays_gets_more_time(void)
{
    begin(true);
    reports[A].fence.data = false;
    for (int i = 0; i < 4; i++, reports[A].replayed.at++)
        CU_ASSERT(waits(11));
    CU_ASSERT(!waits(1) && elects(B));
}

static void a_hung_node_is_named_before_the_hold(void)
{
    begin(false);
    reports[A].service.hindered = HINDERED(STALL);
    CU_ASSERT(holds() && promotion.left_out == 1 && promotion.winner->node_id == B);
    cluster.following.hold.on = true;
    CU_ASSERT(waits(PROMOTION_PATIENCE_S - 1) && !waits(1) && elects(B));
}

static void a_planned_promotion_needs_one_node(void)
{
    CU_ASSERT_EQUAL(PLANNED(reports[A].fence.data = false), PROMOTION_AWAITS_NODE);
    CU_ASSERT(waits(1) && !waits(1) && elects(B));
    set_end(A, END + 1);
    CU_ASSERT_EQUAL(next_step(), PROMOTION_SOURCE_WRITES);
    (void)PLANNED(reports[A].fence.data = false, set_end(B, END - 500), set_end(C, END - 500));
    CU_ASSERT(waits(10)); /* only the late node may have the checkpoint */
}

static void the_sender_of_wal_may_be_lost(void)
{
    begin(true);
    cluster.following.hold = (struct hold){ .on = true, .node_id = B, .from = C };
    set_end(C, END + 1);
    reports[B].fence.data = false;
    CU_ASSERT(waits(PROMOTION_PATIENCE_S));
    sight.peers[C - A].report = NULL;
    CU_ASSERT(holds() && promotion.command.follow.hold.node_id == 0);
}

static void the_preferred_node_gets_its_time(void)
{
    begin_with_slow_favorite();
    CU_ASSERT(waits(PROMOTION_PATIENCE_S - 1) && !waits(1) && elects(B));
    begin_with_slow_favorite();
    wish.node_id = B;
    CU_ASSERT(!waits(2) && elects(B));
    begin_with_slow_favorite();
    reports[A].service.hindered = HINDERED(STALL);
    CU_ASSERT(waits(PROMOTION_PATIENCE_S - 1) && !waits(1) && elects(B));
}

static void the_only_reader_of_the_archive_is_awaited(void)
{
    begin(false);
    cluster.following.link.archive[0] = 'x';
    reports[A].source.state = FOLLOW_ARCHIVE;
    reports[B].source.state = reports[C].source.state = FOLLOW_UNREACHED;
    CU_ASSERT(waits(300));
    reports[B].source.drained = true;
    CU_ASSERT(holds() && promotion.left_out == 1);
    reports[B].source.drained = false;
    reports[A].service.hindered = HINDERED(STALL);
    CU_ASSERT_EQUAL(next_step(), PROMOTION_UNDRAINED);
}

static const struct unit_test tests[] = {
    { "the preferred node gets its time in a planned switch", the_preferred_node_gets_its_time },
    { "the only node that reads the archive is awaited", the_only_reader_of_the_archive_is_awaited },
    { "only the end that was reported under the hold counts", only_the_end_under_the_hold_counts },
    { "nodes that disagree about the source need a choice", nodes_must_agree_about_the_source },
    { "a late node is left out, unless it is needed", a_late_node_is_left_out },
    { "a node that replays gets more time", a_node_that_replays_gets_more_time },
    { "a hung node is named before the hold", a_hung_node_is_named_before_the_hold },
    { "a planned promotion needs only one node", a_planned_promotion_needs_one_node },
    { "the node that sends WAL may be lost", the_sender_of_wal_may_be_lost },
    { "all received WAL is kept", all_received_wal_is_kept },
    { "different histories need a choice", different_histories_need_a_choice },
    { "records of one timeline are compared", records_of_one_timeline_are_compared },
    { "a planned promotion proves the source's end", a_planned_promotion_proves_the_end },
    { "the archive is replayed first", the_archive_is_replayed_first },
    { "the first commits are confirmed", the_first_commits_are_confirmed },
    { "a server without logins does not prevent the hold", a_server_without_logins_is_held },
};
const struct unit_suite suite_promotion = UNIT_SUITE("promotion", tests);
