/* test_node_walsenders.c - when a primary stops waiting for a standby that confirms nothing. */
#include "agreed_steps.h"
#include "core/node/facts/walsenders.h"
#include "core/node/memory.h"
#include "core/node/observe/observe.h"
#include "pg/status/health.h"

#define CONFIRMED 1000

static struct cluster cluster;
static struct node_view view;

static void begin(void)
{
    agreed_four(&cluster, 1);
    memset(&view, 0, sizeof view);
}

/* A status query after so many halves of failure_timeout. */
static bool hangs_at(int64_t halves, uint64_t end, int64_t replied_us)
{
    static struct pg_status seen = { .state = PG_PRIMARY, .walsender_count = 1 };

    seen.at_us = 1 + halves * assess_current_us(&cluster) / 2;
    seen.end.at = end;
    seen.walsenders[0] =
        (struct walsender_status){ .pid = 7, .streaming = true, .flushed = { CONFIRMED }, .replied_us = replied_us };
    node_observe_walsenders(&view, &cluster, &seen, seen.at_us);
    view.pg = seen;
    return node_walsender_hangs(&view, &cluster, &seen.walsenders[0]);
}

static void the_wait_begins_with_unconfirmed_wal(void)
{
    begin();
    CU_ASSERT_FALSE(hangs_at(0, CONFIRMED, 1));
    CU_ASSERT_FALSE(hangs_at(1, CONFIRMED + 1, 1));
    CU_ASSERT_FALSE(hangs_at(2, CONFIRMED + 2, 1));
    CU_ASSERT(hangs_at(3, CONFIRMED + 3, 1));
    CU_ASSERT_FALSE(hangs_at(4, CONFIRMED + 4, 2));
}

/* The server lists synchronous standbys first, so the one that hangs changes its row when it leaves the set. */
static void a_standby_hangs_in_any_row(void)
{
    static struct pg_status seen;

    begin();
    CU_ASSERT_FALSE(hangs_at(0, CONFIRMED + 1, 1));
    CU_ASSERT(hangs_at(2, CONFIRMED + 2, 1));
    seen = view.pg;
    seen.at_us++;
    seen.walsender_count = 2;
    seen.walsenders[1] = seen.walsenders[0];
    seen.walsenders[0].pid = 8;
    node_observe_walsenders(&view, &cluster, &seen, seen.at_us);
    view.pg = seen;
    CU_ASSERT_FALSE(node_walsender_hangs(&view, &cluster, &seen.walsenders[0]));
    CU_ASSERT(node_walsender_hangs(&view, &cluster, &seen.walsenders[1]));
}

static void a_primary_that_flushes_nothing_blames_no_standby(void)
{
    begin();
    for (int64_t halves = 0; halves < 5; halves++)
        CU_ASSERT_FALSE(hangs_at(halves, CONFIRMED + 1, 1));
}

static void only_a_standby_that_owes_a_reply_is_watched_closely(void)
{
    static const struct walsender_status standby = {
        .pid = 7, .streaming = true, .synchronous = true, .flushed = { CONFIRMED }, .replied_us = 1
    };
    static struct pg_status before = { .state = PG_PRIMARY, .end = { CONFIRMED }, .walsender_count = 1 };
    static struct status_answer now = { .walsender_count = 1 };

    before.walsenders[0] = now.walsenders[0] = standby;
    CU_ASSERT_FALSE(health_standby_is_silent(&before, &now));
    before.end.at++;
    CU_ASSERT(health_standby_is_silent(&before, &now));
    now.walsenders[0].replied_us++;
    CU_ASSERT_FALSE(health_standby_is_silent(&before, &now));
    now.walsenders[0] = standby;
    before.walsenders[0].synchronous = false;
    CU_ASSERT_FALSE(health_standby_is_silent(&before, &now));
}

#define QUERY_US INT64_C(500000)

static struct pg_status busy;

static void begin_busy(void)
{
    begin();
    cluster.policy.stall_timeout_ms = 20000;
    busy = (struct pg_status){ .state = PG_PRIMARY, .conf.sync_count = 1, .walsender_count = 1, .end = { CONFIRMED } };
    busy.walsenders[0] =
        (struct walsender_status){ .pid = 7, .streaming = true, .synchronous = true, .replayed = { CONFIRMED } };
}

/*
 * The standby flushes all that the primary writes, and replays so much for each query. The oldest waiting commit
 * changes after so many queries; 0: none waits. Returns after how many milliseconds the standby hangs, or -1.
 */
static int64_t hangs_after(int64_t seconds, uint64_t replayed_bytes, int64_t queries_of_commit)
{
    struct walsender_status *standby = &busy.walsenders[0];

    for (int64_t query = 1; query * QUERY_US <= seconds * 1000000; query++) {
        busy.at_us += QUERY_US;
        standby->flushed.at = busy.end.at += 100000;
        standby->replayed.at += replayed_bytes;
        standby->replied_us++;
        busy.waiting_commit = queries_of_commit ? (uint64_t)(1 + busy.at_us / QUERY_US / queries_of_commit) : 0;
        node_observe_walsenders(&view, &cluster, &busy, busy.at_us);
        view.pg = busy;
        if (node_walsender_hangs(&view, &cluster, standby))
            return query * QUERY_US / 1000;
    }
    return -1;
}

static void replay_that_holds_commits_is_given_up(void)
{
    static const int64_t lives[] = { 1000, 4 }; /* clients may cancel their commits */

    for (size_t i = 0; i < ARRAY_LEN(lives); i++) {
        begin_busy();
        CU_ASSERT(hangs_after(3, 0, lives[i]) == -1 && node_find_held_replay(&view));
        const int64_t rest_ms = hangs_after(60, 0, lives[i]);
        CU_ASSERT(rest_ms > 10000 && rest_ms <= 15000);
        CU_ASSERT_FALSE(node_walsender_streams(&view, &cluster, &busy.walsenders[0]));
        CU_ASSERT(node_walsender_replies(&view, &cluster, &busy.walsenders[0]));
    }
    busy.walsenders[0].synchronous = false;
    CU_ASSERT(hangs_after(1, 0, 0) > 0 && !node_find_held_replay(&view));
    CU_ASSERT(hangs_after(1, 100, 0) > 0); /* it has yet to catch up */
    CU_ASSERT_EQUAL(hangs_after(1, busy.end.at - busy.walsenders[0].replayed.at, 0), -1);
}

static void replay_gets_time_for_a_conflict(void)
{
    static struct report standby;

    begin_busy();
    (void)text_copy(busy.walsenders[0].name, sizeof busy.walsenders[0].name, cluster.members[1].name);
    view.reports[1] = &standby;
    problems_add(&standby.problems, PROBLEM_REPLAY_AWAITS_QUERY, "a query");
    CU_ASSERT_EQUAL(hangs_after(5, 0, 1000), -1);
    standby.problems.count = 0; /* a status query may miss the wait */
    CU_ASSERT_EQUAL(hangs_after(29, 0, 1000), -1);
    CU_ASSERT(hangs_after(6, 0, 1000) > 0);
    busy.walsenders[0].replayed = busy.end;
    CU_ASSERT(hangs_after(20, 0, 4) > 10000); /* the next standstill is no conflict */
}

static void strict_gives_no_replay_up(void)
{
    begin_busy();
    cluster.policy.durability = DURABILITY_STRICT;
    CU_ASSERT(hangs_after(60, 0, 1000) == -1 && node_find_held_replay(&view));
    CU_ASSERT_EQUAL(view.replies[0].replay.given_up_at_us, 0);
}

static void strict_gives_a_replay_up_for_a_spare(void)
{
    static struct report other;

    begin_busy();
    cluster.policy.durability = DURABILITY_STRICT;
    view.reports[2] = &other;
    other.receiver_streaming = true;
    CU_ASSERT_EQUAL(hangs_after(60, 0, 1000), -1); /* commits can wait for that one already */
    cluster.requirements[0].count = 1;
    other.receiver_streaming = false;
    CU_ASSERT_EQUAL(hangs_after(10, 0, 1000), -1);
    other.receiver_streaming = true;
    cluster.members[2].replication.apply_delay_ms = 60000;
    CU_ASSERT_EQUAL(hangs_after(10, 0, 1000), -1);
    cluster.members[2].replication.apply_delay_ms = 0;
    CU_ASSERT(hangs_after(10, 0, 1000) > 0);
}

static void other_replay_may_stand_still(void)
{
    static const struct {
        uint64_t replayed_bytes;
        int64_t queries_of_commit;
        bool synchronous;
    } rows[] = {
        { 0, 0, true },     /* no commit waits */
        { 0, 1, true },     /* each waits only for the flush */
        { 10, 1000, true }, /* replay is only slow */
        { 0, 1000, false }, /* a delayed standby */
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_busy();
        busy.walsenders[0].synchronous = rows[i].synchronous;
        CU_ASSERT(hangs_after(60, rows[i].replayed_bytes, rows[i].queries_of_commit) == -1);
        CU_ASSERT_PTR_NULL(node_find_held_replay(&view));
    }
    begin_busy();
    busy.conf.sync_count = 2; /* the commit waits for the flush of another standby */
    CU_ASSERT_EQUAL(hangs_after(60, 0, 1000), -1);
}

static const struct unit_test tests[] = {
    { "replay that holds commits up is given up", replay_that_holds_commits_is_given_up },
    { "replay gets the time in which PostgreSQL ends a conflict by default", replay_gets_time_for_a_conflict },
    { "strict gives no replay up", strict_gives_no_replay_up },
    { "unless a spare standby can confirm the commits", strict_gives_a_replay_up_for_a_spare },
    { "other replay may stand still", other_replay_may_stand_still },
    { "only a standby that owes a reply is watched closely", only_a_standby_that_owes_a_reply_is_watched_closely },
    { "the wait begins with unconfirmed WAL", the_wait_begins_with_unconfirmed_wal },
    { "a standby hangs in any row", a_standby_hangs_in_any_row },
    { "a primary that flushes nothing blames no standby", a_primary_that_flushes_nothing_blames_no_standby },
};
const struct unit_suite suite_node_walsenders = UNIT_SUITE("node_walsenders", tests);
