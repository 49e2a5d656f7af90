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

static const struct unit_test tests[] = {
    { "only a standby that owes a reply is watched closely", only_a_standby_that_owes_a_reply_is_watched_closely },
    { "the wait begins with unconfirmed WAL", the_wait_begins_with_unconfirmed_wal },
    { "a standby hangs in any row", a_standby_hangs_in_any_row },
    { "a primary that flushes nothing blames no standby", a_primary_that_flushes_nothing_blames_no_standby },
};
const struct unit_suite suite_node_walsenders = UNIT_SUITE("node_walsenders", tests);
