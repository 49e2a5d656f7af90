/* test_wal_gone.c - a standby learns from the primary's report that the WAL which it needs is gone. */
#include "core/node/memory.h"

#include "agreed_steps.h"

#define SECOND_US INT64_C(1000000)

/* The server is seen like this for 20 s. step: what it replays in each second. */
static bool is_found_gone(struct pg_status seen, uint64_t oldest, uint64_t step)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct report primary;

    agreed_four(&cluster, 1);
    primary = (struct report){ .node_id = A, .wal.oldest.at = oldest };
    view = (struct node_view){ .node_id = B, .primary = &primary };
    for (int64_t second = 1; second <= 20; second++) {
        seen.at_us = second * SECOND_US;
        seen.replayed.at += step;
        node_observe_status(&view, &cluster, &seen, seen.at_us);
        CU_ASSERT(second > 10 || seen.history_gone || seen.log_segment.at != 0 || view.wal_gone_under.no == 0);
    }
    return token_is(view.wal_gone_under, cluster.primary.token);
}

static void only_a_starved_standby_has_lost_its_wal(void)
{
    struct pg_status seen = { .state = PG_STANDBY, .replay_starved = true, .end.at = 0x3000100, .conf.upstream = A };

    CU_ASSERT_TRUE(is_found_gone(seen, 0x4000000, 0));
    CU_ASSERT_FALSE(is_found_gone(seen, 0x3000000, 0)); /* the primary has the segment */
    CU_ASSERT_FALSE(is_found_gone(seen, 0, 0));         /* it does not say */
    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 8)); /* an archive has it */
    seen.restore_broken = true;
    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0)); /* an archive may have it */
    seen.restore_broken = false;
    seen.conf.upstream = C;
    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0));
    seen.conf.upstream = A;
    seen.from_files = true;
    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0));
}

static void the_log_alone_proves_nothing(void)
{
    struct pg_status seen = {
        .state = PG_STANDBY, .replay_starved = true, .end.at = 0x3000100, .conf.upstream = A, .log_names_wal = true
    };

    CU_ASSERT_FALSE(is_found_gone(seen, 0x3000000, 0)); /* a local error has named the segment */
    CU_ASSERT_FALSE(is_found_gone(seen, 0, 0));
    seen.end_hidden = true; /* a delayed standby after its restart */
    CU_ASSERT_TRUE(is_found_gone(seen, 0x4000000, 0));
    seen.replay_starved = false; /* it still has WAL to replay, or that is not known */
    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0));
}

/* restore_command takes longer than the pause between two attempts, so the server is never seen to wait for WAL. */
static void a_slow_archive_does_not_hide_the_loss(void)
{
    struct pg_status seen = { .state = PG_STANDBY, .end.at = 0x3000100, .conf.upstream = A };

    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0)); /* the command may still deliver */
    seen.log_names_wal = true;
    seen.log_segment.at = 0x3000000;
    CU_ASSERT_TRUE(is_found_gone(seen, 0x4000000, 0));
    CU_ASSERT_FALSE(is_found_gone(seen, 0x3000000, 0)); /* a local error has named the segment */
    seen.end.at = 0x4000100;
    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0)); /* the server is beyond that segment */
}

static void a_history_file_may_still_come_from_the_archive(void)
{
    struct pg_status seen = { .state = PG_STANDBY, .end.at = 0x3000100, .conf.upstream = A, .history_gone = true };

    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0));
    seen.log_names_wal = true;
    CU_ASSERT_TRUE(is_found_gone(seen, 0x3000000, 0));
    seen.log_names_wal = false; /* it logs to syslog */
    seen.replay_starved = true;
    CU_ASSERT_TRUE(is_found_gone(seen, 0x3000000, 0));
}

/* The server has stood with this end of WAL, and then runs without accepting connections. */
static bool is_found_gone_unasked(uint64_t end, uint64_t oldest)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct report primary;
    struct pg_status seen = { .state = PG_STOPPED, .end.at = end, .end_final = end != 0, .conf.upstream = A };

    agreed_four(&cluster, 1);
    primary = (struct report){ .node_id = A, .wal.oldest.at = oldest };
    view = (struct node_view){ .node_id = B, .primary = &primary };
    node_observe_status(&view, &cluster, &seen, SECOND_US);
    seen = (struct pg_status){ .state = PG_STANDBY, .from_files = true, .log_names_wal = true, .conf.upstream = A };
    node_observe_status(&view, &cluster, &seen, 20 * SECOND_US);
    return view.wal_gone_under.no != 0;
}

static void without_a_session_the_end_on_disk_counts(void)
{
    CU_ASSERT_TRUE(is_found_gone_unasked(0x3000100, 0x4000000));
    CU_ASSERT_FALSE(is_found_gone_unasked(0x3000100, 0x3000000));
    CU_ASSERT_FALSE(is_found_gone_unasked(0, 0x4000000));
}

static void after_a_rewind_the_primary_must_lack_the_named_segment(void)
{
    struct pg_status seen = { .state = PG_STARTING, .from_files = true, .needs_wal = true, .conf.upstream = A };

    seen.end.at = 0x7000100; /* where it would become consistent */
    seen.log_segment.at = 0x3000000;
    CU_ASSERT_FALSE(is_found_gone(seen, 0x4000000, 0)); /* the complaint is over */
    seen.log_names_wal = true;
    CU_ASSERT_TRUE(is_found_gone(seen, 0x4000000, 0));
    CU_ASSERT_FALSE(is_found_gone(seen, 0x3000000, 0)); /* the primary has it, but has failed to read it */
    CU_ASSERT_FALSE(is_found_gone(seen, 0, 0));
}

static const struct unit_test tests[] = {
    { "only a standby that gets no WAL from anywhere has lost it", only_a_starved_standby_has_lost_its_wal },
    { "a line of the log alone proves nothing", the_log_alone_proves_nothing },
    { "a slow archive does not hide the loss", a_slow_archive_does_not_hide_the_loss },
    { "a history file may still come from the archive", a_history_file_may_still_come_from_the_archive },
    { "without a session, the end on disk counts", without_a_session_the_end_on_disk_counts },
    { "after a rewind, the primary must lack the named segment",
      after_a_rewind_the_primary_must_lack_the_named_segment },
};

const struct unit_suite suite_wal_gone = UNIT_SUITE("wal_gone", tests);
