/* test_slow_archive.c - when a standby's restore_command is turned off, so that the server streams. */
#include "core/node/state/slow_archive.h"

#include "core/node/care/care.h"
#include "core/node/decide.h"
#include "core/node/observe/observe.h"
#include "unit.h"

static struct slow_archive slow;
static struct pg_status standby;
static struct report primary;
static int64_t now_us;

static void begin(void)
{
    slow = (struct slow_archive){ 0 };
    standby = (struct pg_status){ .state = PG_STANDBY, .replayed = { 1000 } };
    primary = (struct report){ .end = { 100000 }, .wal.oldest = { 1 } };
}

/* Returns the seconds until the archive is bypassed, or -1. The arguments are bytes per second. */
static int seconds_until_bypass(uint64_t written, uint64_t replayed)
{
    for (int second = 0; second < 1000; second++) {
        now_us += 1000000;
        primary.end.at += written;
        standby.replayed.at += replayed;
        slow_archive_observe(&slow, &standby, &primary, now_us);
        if (slow.bypassed)
            return second;
    }
    return -1;
}

static void only_an_archive_that_gains_nothing(void)
{
    begin();
    CU_ASSERT_EQUAL(seconds_until_bypass(2, 1), 5);
    CU_ASSERT_EQUAL(seconds_until_bypass(0, 100), 0);
    begin();
    CU_ASSERT_EQUAL(seconds_until_bypass(0, 0), 5);
    begin();
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 2), -1);
}

static void not_if_streaming_cannot_help(void)
{
    bool *const causes[] = { &standby.receiver, &standby.replay_starved, &standby.replay_paused,
                             &standby.replay_blocked, &standby.from_files };

    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        begin();
        *causes[i] = true;
        CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
    }
    begin();
    standby.conf.apply_delay_ms = 1;
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
    begin();
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), 5);
    primary.wal.oldest.at = 1001;
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
}

static void a_failed_stream_doubles_the_period(void)
{
    const int periods[] = { 5, 10, 20, 40, 80, 160, 320, 320 };

    begin();
    for (size_t i = 0; i < sizeof periods / sizeof periods[0]; i++) {
        CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), periods[i]);
        standby.replay_starved = true;
        CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
        standby.replay_starved = false;
    }
    standby.receiver_streaming = true;
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
    standby.receiver_streaming = false;
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), 5);
}

static void a_start_that_hangs(void)
{
    begin();
    standby.state = PG_STARTING;
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
    standby.restore_hangs = true;
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), 0);
    standby = (struct pg_status){ .state = PG_STOPPED };
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), 0);
    standby = (struct pg_status){ .state = PG_STARTING, .restore_hangs = true, .needs_wal = true };
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
    standby = (struct pg_status){ .state = PG_STARTING, .restore_hangs = true, .in_backup = true };
    CU_ASSERT_EQUAL(seconds_until_bypass(1, 0), -1);
}

static void a_start_ends_only_for_a_bypass(void)
{
    static struct cluster cluster;
    static struct node_view view = { .pg = { .state = PG_STARTING, .restore_hangs = true } };
    static struct node_plan plan;
    struct node_turn turn = { .cluster = &cluster, .view = &view, .plan = &plan };

    node_free_start(&turn);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
    CU_ASSERT_EQUAL(plan.problem, PROBLEM_STANDBY_BLOCKED);
    view.slow_archive.bypassed = true;
    view.pg.restore_hangs = false;
    node_free_start(&turn);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
    view.pg.restore_hangs = true;
    node_free_start(&turn);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_STOP);
}

static const struct unit_test tests[] = {
    { "a hanging start is ended only if the next one bypasses the archive", a_start_ends_only_for_a_bypass },
    { "a start does without a hanging archive, unless its data may need that", a_start_that_hangs },
    { "only an archive that does not reduce the lag is bypassed", only_an_archive_that_gains_nothing },
    { "the archive stays in use if streaming cannot help", not_if_streaming_cannot_help },
    { "each failed attempt to stream doubles the period", a_failed_stream_doubles_the_period },
};

const struct unit_suite suite_slow_archive = UNIT_SUITE("slow_archive", tests);
