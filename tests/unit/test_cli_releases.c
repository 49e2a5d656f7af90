/*
 * test_cli_releases.c - rmctl meets the raftmgrd of another release, which this test plays. It does what that daemon
 * can do, and otherwise says which side is older.
 */
#include "played_daemon.h"

#define RESULT(members) "{\"ok\":true,\"result\":{" members "}}\n"
#define STATUS_OLD                                                                                                     \
    RESULT("\"version\":1,\"cluster\":{},\"writable\":true,\"members\":[{\"node_id\":2,\"node_name\":\"node2\","       \
           "\"registered\":true}]")
#define DAEMON_IS_OLDER "raftmgrd on this host is older than this rmctl"
#define RMCTL_IS_OLDER "this rmctl is older than raftmgrd"

/* The first release would pass over dry_run, and found a cluster. */
static void an_old_daemon_gets_no_order(void)
{
    write_config("data");
    played_revision = 4;
    RMCTL(RESULT(""), "primary", "register", "--dry-run");
    SAYS("ERROR: raftmgrd on this host is older than release 0.9.0");
    SAYS("\"rmctl pause\"");
    CU_ASSERT(run.status == 1 && !run.request[0]);
    played_revision = 5;
    RMCTL(RESULT(""), "primary", "register", "--dry-run");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "\"dry_run\":true"));
    CU_ASSERT_EQUAL(run.status, 0);
    played_revision = CONTROL_REVISION;
}

static void an_old_daemon_can_be_prepared(void)
{
    write_config("data");
    played_revision = 0;
    RMCTL(RESULT(""), "pause");
    expect_request("{\"command\":\"pause\",\"protocol\":1}");
    RMCTL(RESULT(""), "config", "reset", "compatibility");
    expect_request("{\"command\":\"config_set\",\"protocol\":1,\"name\":\"compatibility\",\"value\":\"0.6\"}");
    RMCTL(STATUS_OLD, "status");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "node2"));
    rmctl((const char *const[]){ STATUS_OLD, RESULT(""), NULL }, (const char *const[]){ "pause", "--dry-run", NULL });
    expect_request("{\"command\":\"status\",\"protocol\":1}");
    played_revision = CONTROL_REVISION;
}

static void a_younger_argument_is_not_sent(void)
{
    write_config("data");
    played_revision = 5;
    RMCTL(RESULT(""), "member", "set", "node1", "untrusted", "yes", "--force");
    SAYS("ERROR: " DAEMON_IS_OLDER ", and does not know 'force' for the request 'member_distrust'\n");
    SAYS("HINT: restart raftmgrd");
    CU_ASSERT(run.status == 1 && !run.request[0]);
    RMCTL(RESULT(""), "member", "set", "node1", "untrusted", "yes");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "member_distrust"));
    played_revision = CONTROL_REVISION;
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
}

static void overrides_have_both_names(void)
{
    write_config("data");
    RMCTL(RESULT("\"confirm\":\"1234abcd\""), "failover", "accept-loss");
    SAYS("--confirm=1234abcd\n");
    RMCTL(RESULT("\"committed\":true"), "failover", "write-off", "node1", "--accept-loss=1234abcd");
    expect_request("{\"command\":\"write_off\",\"protocol\":1,\"node_name\":\"node1\",\"confirm\":\"1234abcd\","
                   "\"dry_run\":false}");
    rmctl((const char *const[]){ RESULT("\"version\":1"), RESULT("\"committed\":true"), NULL },
          (const char *const[]){ "failover", "host-off", "node1", "--is-off", "77", "--json", NULL });
    CU_ASSERT_STRING_EQUAL(run.out, "{\n  \"committed\": true\n}\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "\"confirm\":\"77\""));
    CU_ASSERT_EQUAL(run.status, 0);
}

static const struct unit_test tests[] = {
    { "a daemon before 0.9.0 gets no order", an_old_daemon_gets_no_order },
    { "it can still be paused, and prepared for its upgrade", an_old_daemon_can_be_prepared },
    { "an argument that the daemon would pass over is not sent", a_younger_argument_is_not_sent },
    { "a refusal says which side is older", a_refusal_says_which_side_is_older },
    { "--accept-loss= and --is-off= confirm an override", overrides_have_both_names },
};
const struct unit_suite suite_cli_releases = UNIT_SUITE("cli_releases", tests);
