/* test_promotion.c - whether a standby cluster may be promoted, on which node, and with which WAL. */
#include "agreed_following.h"
#include "core/operate/promotion.h"

#define END 9000
#define CHECKPOINT (END - 120)
/* Each case changes one thing about a planned promotion that would pass. */
#define PLANNED(...) (begin(true), wish.source_end.at = CHECKPOINT, __VA_ARGS__, next_step())

static struct cluster cluster;
static struct report reports[C + 1]; /* by node ID */
static struct sight sight;
static struct promotion_wish wish;
static struct promotion promotion;

/* The three data nodes have the same WAL, which ends with a shutdown checkpoint. The source does not answer. */
static void begin(bool held)
{
    agreed_standby_cluster(&cluster);
    cluster.following.hold.on = held;
    sight = (struct sight){ .cluster = &cluster, .applied = &cluster };
    wish = (struct promotion_wish){ 0 };
    for (int32_t node = A; node <= C; node++) {
        reports[node] = (struct report){
            .node_id = node,
            .token = cluster.token,
            .pg_state = PG_STANDBY,
            .timeline = { AGREED_TIMELINE },
            .end = { END },
            .fence = { .token = cluster.token, .data = true, .directory = agreed_directory(node), .end = { END } },
            .source = { .usable = true, .fresh = true, .checkpoint = { CHECKPOINT }, .contact_ms = -1 },
        };
        sight.peers[node - A].report = &reports[node];
    }
}

static void set_end(int32_t node, uint64_t end)
{
    reports[node].end.at = reports[node].fence.end.at = end;
    reports[node].source.checkpoint.at = 0;
}

static enum promotion_step next_step(void)
{
    promotion_assess(&sight, &wish, &promotion);
    return promotion.step;
}

static bool elects(int32_t node)
{
    return next_step() == PROMOTION_PROPOSES && promotion.command.kind == COMMAND_TAKE_OVER &&
           promotion.command.take_over.node_id == node;
}

static bool holds(void)
{
    return next_step() == PROMOTION_PROPOSES && promotion.command.kind == COMMAND_FOLLOW &&
           promotion.command.follow.hold.on;
}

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

static const struct unit_test tests[] = {
    { "all received WAL is kept", all_received_wal_is_kept },
    { "different histories need a choice", different_histories_need_a_choice },
    { "records of one timeline are compared", records_of_one_timeline_are_compared },
    { "a planned promotion proves the source's end", a_planned_promotion_proves_the_end },
    { "the archive is replayed first", the_archive_is_replayed_first },
    { "the first commits are confirmed", the_first_commits_are_confirmed },
    { "a server without logins does not prevent the hold", a_server_without_logins_is_held },
};
const struct unit_suite suite_promotion = UNIT_SUITE("promotion", tests);
