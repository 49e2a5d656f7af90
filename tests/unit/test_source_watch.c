/* test_source_watch.c - what a node of a standby cluster concludes from its server and from its looks at the source. */
#include "follower_bench.h"

#define UNCHANGED (void)0

static struct source_memory *const memory = &view.source;

static void observe(enum pg_state state)
{
    view.pg.state = state;
    source_observe(&view, now_us += SECOND);
}

static void only_an_end_that_nobody_has_ordered_is_a_crash(void)
{
    bench_begin();
    view.pg.replay_starved = false;
    observe(PG_STANDBY);
    observe(PG_STOPPED);
    observe(PG_STOPPED);
    CU_ASSERT_EQUAL(memory->crashes, 1);
    observe(PG_STANDBY);
    view.acting = ACT_STOP;
    observe(PG_STANDBY);
    view.acting = ACT_NONE;
    observe(PG_STOPPED);
    CU_ASSERT_EQUAL(memory->crashes, 1);
    view.pg.replay_delayed = true; /* it has replayed all that it may */
    observe(PG_STANDBY);
    CU_ASSERT_EQUAL(memory->crashes, 0);
}

/* The server has crashed once. */
#define CRASHES(act, ...)                                                                                              \
    (bench_begin(), memory->observed = true, memory->crashes = 1, result = (struct pg_result){ .kind = (act) },        \
     __VA_ARGS__, source_observe_result(&view, &result), memory->crashes)

static void a_start_counts_as_a_crash_until_the_server_is_seen(void)
{
    static struct pg_result result;

    CU_ASSERT(CRASHES(ACT_START_STANDBY, UNCHANGED) == 2 && CRASHES(ACT_CONFIGURE, UNCHANGED) == 1);
    CU_ASSERT(CRASHES(ACT_START_STANDBY, memory->runs_since_us = now_us) == 1);
    CU_ASSERT(CRASHES(ACT_START_STANDBY, memory->observed = false) == 1);
    CU_ASSERT(CRASHES(ACT_START_STANDBY, result.code = -1) == 1);
    CU_ASSERT(CRASHES(ACT_START_STANDBY, result.code = -1, result.ended_in_recovery = true) == 2);
    CU_ASSERT(CRASHES(ACT_CLONE, UNCHANGED) == 0 && CRASHES(ACT_CLONE, result.code = -1) == 1);
}

#define USABLE(act) (bench_begin(), view.acting = (act), source_data_is_usable(&view, &cluster))

static void data_under_repair_is_not_usable(void)
{
    CU_ASSERT(USABLE(ACT_CONFIGURE) && !USABLE(ACT_REWIND) && !USABLE(ACT_CLONE));
}

#define KEEPS_WAL(...) (bench_begin(), __VA_ARGS__, source_keeps_wal(&view, &cluster, now_us))

static void wal_is_kept_only_for_a_rewind_from_a_server(void)
{
    CU_ASSERT(KEEPS_WAL(UNCHANGED) && !KEEPS_WAL(cluster.following.link.conninfo[0] = '\0'));
    CU_ASSERT(!KEEPS_WAL(agreed_four(&cluster, 1), cluster.following.link.conninfo[0] = 'h'));
}

static void look_now(void)
{
    static struct source_inquiry inquiry;

    view.pg.at_us = now_us += 10 * SECOND;
    CU_ASSERT_FATAL(source_inquire(&view, &cluster, now_us, &inquiry));
    source_observe_look(&view, &cluster, &inquiry, &look, now_us);
}

/* The server streams, and has replayed all that it has. Its last commit is five seconds old. */
static void begin_streaming(void)
{
    bench_begin();
    view.pg.receiver_streaming = true;
    look.replayed = view.pg.end;
    look.commit_age_ms = 5001;
}

#define STANDS(...) (begin_streaming(), __VA_ARGS__, look_now(), look_now(), memory->stands_since_us != 0)

static void replay_stands_only_if_it_is_idle_while_the_source_has_more(void)
{
    CU_ASSERT(STANDS(UNCHANGED) && memory->moved_us == now_us - 10 * SECOND);
    CU_ASSERT(!STANDS(view.pg.receiver_streaming = false));
    CU_ASSERT(!STANDS(look.replayed.at = view.pg.end.at = 0));
    CU_ASSERT(STANDS(view.pg.receiver_streaming = false, look.has_more = true));
    CU_ASSERT(!STANDS(view.pg.receiver_streaming = view.pg.replay_starved = false, look.has_more = true));
}

#define LEVEL(...) (begin_streaming(), look.replayed = look.end.lsn, __VA_ARGS__, look_now(), memory->level_at_us != 0)

static void only_a_primary_that_it_can_follow_shows_that_a_node_is_level(void)
{
    CU_ASSERT(LEVEL(UNCHANGED) && !LEVEL(look.primary = false, look.receives = true));
    CU_ASSERT(!LEVEL(look.match = MATCH_DIFFERENT));
}

#define LAG_MS(...) (begin_streaming(), __VA_ARGS__, look_now(), plan.source = FOLLOW_STREAMING, bench_report().lag_ms)

static void the_lag_is_known_only_from_a_source_that_gets_wal(void)
{
    CU_ASSERT(LAG_MS(look.primary = false, look.receives = true) == 5000 && LAG_MS(look.primary = false) == -1);
    CU_ASSERT(LAG_MS(look.primary = false, look.receives = true, look.match = MATCH_DIFFERENT) == -1);
    CU_ASSERT(LAG_MS(look.primary = false, cluster.following.link.archive[0] = 'c') == 5000);
    CU_ASSERT(LAG_MS(UNCHANGED) == 5000 && LAG_MS(look.match = MATCH_DIFFERENT) == -1);
}

static const struct unit_test tests[] = {
    { "only an end that nobody has ordered is a crash", only_an_end_that_nobody_has_ordered_is_a_crash },
    { "a start counts as a crash until the server is seen", a_start_counts_as_a_crash_until_the_server_is_seen },
    { "data under repair is not usable", data_under_repair_is_not_usable },
    { "WAL is kept only for a rewind from a server", wal_is_kept_only_for_a_rewind_from_a_server },
    { "replay stands only if it is idle while the source has more",
      replay_stands_only_if_it_is_idle_while_the_source_has_more },
    { "only a primary that it can follow shows that a node is level",
      only_a_primary_that_it_can_follow_shows_that_a_node_is_level },
    { "the lag is known only from a source that gets WAL", the_lag_is_known_only_from_a_source_that_gets_wal },
};
const struct unit_suite suite_source_watch = UNIT_SUITE("source_watch", tests);
