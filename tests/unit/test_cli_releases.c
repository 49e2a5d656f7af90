/*
 * test_cli_releases.c - rmctl meets the raftmgrd of another release, which this test plays. It does what that daemon
 * can do, and otherwise says which side is older.
 */
#include "played_daemon.h"

#define RESULT(members) "{\"ok\":true,\"result\":{" members "}}\n"
#define STATUS_0                                                                                                       \
    RESULT("\"version\":1,\"cluster\":{},\"writable\":true,\"members\":[{\"node_id\":2,\"node_name\":\"node2\","       \
           "\"registered\":true}],\"demands\":[{\"k\":1,\"members\":[2],\"in_effect\":true}]")
#define STATUS_1 RESULT("\"version\":1,\"requirements\":[]")
#define DAEMON_IS_OLDER "raftmgrd on this host is older than this rmctl"
#define RMCTL_IS_OLDER "this rmctl is older than raftmgrd"

/* The first release would pass over dry_run, and found a cluster. */
static void a_dry_run_never_runs_for_real(void)
{
    const char *const words[] = { "primary", "register", "--dry-run", NULL };

    write_config("data");
    rmctl((const char *const[]){ STATUS_0, RESULT(""), NULL }, words);
    expect_request("{\"command\":\"status\",\"protocol\":1}");
    SAYS("ERROR: " DAEMON_IS_OLDER ", and does not know 'dry_run' for the request 'primary_register'\n");
    SAYS("HINT: restart raftmgrd");
    CU_ASSERT_EQUAL(run.status, 1);
    rmctl((const char *const[]){ STATUS_1, RESULT(""), NULL }, words);
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "\"dry_run\":true"));
    CU_ASSERT_EQUAL(run.status, 0);
}

static void a_refusal_says_which_side_is_older(void)
{
    write_config("data");
    RMCTL("{\"ok\":false,\"code\":\"USAGE\",\"error\":\"there is no command 'why'\"}\n", "why");
    SAYS("HINT: " DAEMON_IS_OLDER);
    RMCTL("{\"ok\":false,\"code\":\"USAGE\",\"error\":\"no\",\"revision\":1000}\n", "why");
    SAYS("HINT: " RMCTL_IS_OLDER);
    RMCTL(RESULT("\"version\":2,\"writable\":true"), "status");
    SAYS("HINT: " RMCTL_IS_OLDER);
    CU_ASSERT(run.status == 1 && !run.out[0]);
    RMCTL(STATUS_0, "cluster", "matrix");
    SAYS("ERROR: " DAEMON_IS_OLDER);
}

static void the_first_status_is_read(void)
{
    write_config("data");
    RMCTL(STATUS_0, "status");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "Synchronous standbys: node2 (1 must confirm each commit)\n"));
}

static void events_keep_their_time(void)
{
    write_config("data");
    CU_ASSERT_EQUAL(setenv("TZ", "UTC", 1), 0);
    RMCTL(RESULT("\"events\":[{\"node_id\":2,\"node_name\":\"node2\",\"event\":\"standby_register\","
                 "\"successful\":true,\"timestamp\":\"2026-03-04 06:27:55\"}]"),
          "cluster", "event", "--csv", "--limit=1");
    CU_ASSERT_STRING_EQUAL(run.out, "2,node2,standby_register,t,2026-03-04 06:27:55\n");
    CU_ASSERT_EQUAL(unsetenv("TZ"), 0);
}

static void overrides_have_both_names(void)
{
    write_config("data");
    RMCTL(RESULT("\"word\":\"1234abcd\""), "failover", "accept-loss");
    SAYS("--confirm=1234abcd\n");
    RMCTL(RESULT("\"committed\":true"), "failover", "write-off", "node1", "--accept-loss=1234abcd");
    expect_request("{\"command\":\"write_off\",\"protocol\":1,\"node_name\":\"node1\",\"confirm\":\"1234abcd\","
                   "\"word\":\"1234abcd\",\"dry_run\":false}");
    rmctl((const char *const[]){ RESULT("\"version\":1"), RESULT("\"committed\":true"), NULL },
          (const char *const[]){ "failover", "host-off", "node1", "--is-off", "77", "--json", NULL });
    CU_ASSERT_STRING_EQUAL(run.out, "{\n  \"committed\": true\n}\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "\"confirm\":\"77\""));
    CU_ASSERT_EQUAL(run.status, 0);
}

static const struct unit_test tests[] = {
    { "an argument that the daemon would pass over is not sent", a_dry_run_never_runs_for_real },
    { "a refusal says which side is older", a_refusal_says_which_side_is_older },
    { "the status of the first release names the synchronous standbys", the_first_status_is_read },
    { "events of the first release keep their time", events_keep_their_time },
    { "--accept-loss= and --is-off= confirm an override, also for the first release", overrides_have_both_names },
};
const struct unit_suite suite_cli_releases = UNIT_SUITE("cli_releases", tests);
