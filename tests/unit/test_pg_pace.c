/* test_pg_pace.c - the server is asked often while something waits for it, and seldom while nothing does. */
#include "pg_host.h"

#include "pg/files/settings_file.h"

#define SECOND INT64_C(1000000)

/* Writes the settings of a standby that streams. True: the probe expects a new stream, and hurries. */
static bool hurries_after(struct pg *pg, const struct pg_conf *conf)
{
    uint64_t written = 0;

    pg->probe.status.receiver_streaming = true;
    (void)uv_timer_stop(&pg->probe.wake_timer);
    CU_ASSERT_EQUAL_FATAL(settings_file_write(&pg->config, conf, &written, NULL), 0);
    probe_settings_written(&pg->probe, written);
    bool hurries = uv_is_active((uv_handle_t *)&pg->probe.wake_timer);
    CU_ASSERT_EQUAL(pg->probe.status.receiver_streaming, !hurries);
    return hurries;
}

/* A standby that reported a lost stream at each change of the synchronous set would leave that set again. */
static void other_synchronous_standbys_leave_the_stream_alone(void)
{
    struct pg_conf conf = {
        .upstream = 2, .upstream_conninfo = "host=/nowhere", .source = 5, .slot = "repmgr_slot_1", .token = { 7 }
    };

    host_begin("pace-stream");
    host_put("data/postgresql.conf", "");
    struct pg *pg = host_open();
    CU_ASSERT_TRUE(hurries_after(pg, &conf));
    conf.sync_count = conf.sync_name_count = 1;
    conf.requirement_version++;
    (void)text_copy(conf.sync_names[0], NAME_SIZE, "db2");
    CU_ASSERT_FALSE(hurries_after(pg, &conf));
    conf.token.no++;
    CU_ASSERT_TRUE(hurries_after(pg, &conf));
    conf.source++;
    CU_ASSERT_TRUE(hurries_after(pg, &conf));
    (void)text_copy(conf.slot, sizeof conf.slot, "repmgr_slot_1_2");
    CU_ASSERT_TRUE(hurries_after(pg, &conf));
    conf.upstream++;
    CU_ASSERT_TRUE(hurries_after(pg, &conf));
    host_close(pg);
}

/* One status a second. Before each, raftmgrd has made a test commit, and clients have made so many. */
static bool rests_after(struct rest *rest, int seconds, uint64_t commits)
{
    static struct status_answer before;
    static struct status_answer now;
    static int64_t now_us = SECOND;

    for (int i = 0; i < seconds; i++) {
        before = now;
        rest->own_commits++;
        now.next_xid += 1 + commits;
        now_us += SECOND;
        rest_observe(rest, &before, &now, now_us);
    }
    return rest->resting;
}

static void the_first_commit_ends_the_rest(void)
{
    struct rest rest = { 0 };

    CU_ASSERT_FALSE(rests_after(&rest, 30, 1));
    CU_ASSERT_FALSE(rests_after(&rest, 9, 0));
    CU_ASSERT_EQUAL(rest_pace_ms(&rest, 500, REST_QUERY_MS), 500);
    CU_ASSERT_TRUE(rests_after(&rest, 1, 0));
    CU_ASSERT_EQUAL(rest_pace_ms(&rest, 500, REST_QUERY_MS), REST_QUERY_MS);
    CU_ASSERT_EQUAL(rest_pace_ms(&rest, 150, REST_QUERY_MS), 300);
    CU_ASSERT_FALSE(rests_after(&rest, 1, 1));
    CU_ASSERT_TRUE(rests_after(&rest, 10, 0));
    rest_end(&rest);
    CU_ASSERT_FALSE(rests_after(&rest, 10, 0));
}

/* Returns whether the configuration is checked again as soon as a new session has replaced the one that was asked. */
static bool checks_again(struct probe *probe, bool answered)
{
    const struct conn_answer answer = { .problem = "canceled", .sqlstate = "57014" };

    probe->upkeep->config_check.checked_at_us = 0;
    CU_ASSERT_PTR_EQUAL(probe->guest_asks(probe), config_check_sql());
    if (answered)
        probe->guest_answered(probe, &answer);
    upkeep_follow_status(probe);
    CU_ASSERT_FALSE(config_check_is_due(probe));
    probe->sessions++;
    upkeep_follow_status(probe);
    return config_check_is_due(probe);
}

static void a_lost_check_is_repeated_at_once(void)
{
    host_begin("pace-check");
    host_put("data/postgresql.conf", "");
    struct pg *pg = host_open();
    CU_ASSERT_FALSE(checks_again(&pg->probe, true));
    CU_ASSERT_TRUE(checks_again(&pg->probe, false));
    host_close(pg);
}

static const struct unit_test tests[] = {
    { "other synchronous standbys leave the stream alone", other_synchronous_standbys_leave_the_stream_alone },
    { "the first commit ends the rest", the_first_commit_ends_the_rest },
    { "a check that its session has lost is repeated at once", a_lost_check_is_repeated_at_once },
};
const struct unit_suite suite_pg_pace = UNIT_SUITE("pg_pace", tests);
