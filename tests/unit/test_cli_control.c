/*
 * test_cli_control.c - rmctl against a daemon that this test plays: the requests, the output, and the exit status.
 *
 * Each case runs the whole of rmctl in a child of its own, with a configuration that names the test's socket. A daemon
 * may be away, busy, older, or broken. In none of these cases may rmctl hang or report success.
 */
#include <sys/stat.h>

#include "cli/control.h"
#include "played_daemon.h"

static void registers(void)
{
    write_config("data");
    RMCTL("{\"ok\":true,\"result\":{\"node_id\":2,\"node_name\":\"node2\",\"schema\":\"present\"}}\n", "primary",
          "register");
    expect_request(
        "{\"command\":\"primary_register\",\"protocol\":1,\"force\":false,\"dry_run\":false,\"timeout_ms\":60000}");
    CU_ASSERT_STRING_EQUAL(run.errors, "INFO: connecting to primary database...\n"
                                       "NOTICE: primary node record (ID: 2) registered\n");
    CU_ASSERT_EQUAL(run.status, 0);

    RMCTL("{\"ok\":true,\"result\":{\"node_id\":2,\"updated\":true}}\n", "primary", "register", "--force");
    expect_request(
        "{\"command\":\"primary_register\",\"protocol\":1,\"force\":true,\"dry_run\":false,\"timeout_ms\":60000}");
    SAYS("NOTICE: primary node record (ID: 2) updated\n");

    RMCTL("{\"ok\":true,\"result\":{\"upstream\":{\"node_id\":1,\"node_name\":\"node1\"}}}\n", "standby", "register");
    CU_ASSERT_STRING_EQUAL(
        run.errors, "INFO: connecting to local node \"node2\" (ID: 2)\n"
                    "INFO: connecting to primary database\n"
                    "INFO: --upstream-node-id not supplied, assuming upstream node is primary (node ID: 1)\n"
                    "INFO: standby registration complete\n"
                    "NOTICE: standby node \"node2\" (ID: 2) successfully registered\n"
                    "HINT: the connection string of \"rmctl dsn\" now names this node too: give it to your clients\n");
    CU_ASSERT_EQUAL(run.status, 0);
    CU_ASSERT_STRING_EQUAL(run.out, "");

    RMCTL("{\"ok\":true}\n", "standby", "register", "-L", "crit"); /* repmgr knows this level */
    CU_ASSERT(run.status == 0 && run.errors[0] == '\0');

    RMCTL(NULL, "witness", "register");
    CU_ASSERT_EQUAL(run.status, 1);
    SAYS("is that of a data node\nHINT: use \"rmctl standby register\"");
    write_config("witness");
    RMCTL("{\"ok\":true}\n", "witness", "register");
    SAYS("NOTICE: witness node \"node2\" (ID: 2) successfully registered\n");
    CU_ASSERT_EQUAL(run.status, 0);
    write_config("data");
}

/* The daemon goes away after the registration. The node is registered, and the command that is missing is named once.
 */
static void hands_over_what_clone_was_told(void)
{
    static const char told[] = "upstream_node_id = 7\n";
    static const char answer[] = "{\"ok\":true,\"result\":{\"upstream\":{\"node_id\":1}}}\n";
    char line[512];
    AUTO(buf) text;
    struct err err;

    buf_init(&text, 4096);
    write_config("data");
    (void)mkdir(at_host("cli-state"), 0700);
    (void)snprintf(line, sizeof line, "state_directory='%s'\n", at_host("cli-state"));
    CU_ASSERT_EQUAL(file_read(at_host("cli.conf"), &text, &err), 0);
    buf_put(&text, line, strlen(line));
    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), text.bytes, text.length, 0600, &err), 0);
    CU_ASSERT_EQUAL(file_replace(at_host("cli-state/clone-settings"), told, strlen(told), 0600, &err), 0);
    RMCTL(answer, "standby", "register");
    CU_ASSERT_EQUAL(run.status, 0);
    SAYS("HINT: later, run:\n    rmctl member set node2 upstream_node_id 7\n");
    RMCTL(answer, "standby", "register");
    CU_ASSERT_PTR_NULL(strstr(run.errors, "member set"));
    write_config("data");
}

static void refusals(void)
{
    write_config("data");
    RMCTL("{\"ok\":false,\"code\":\"REFUSED\",\"error\":\"the server is in recovery\",\"hint\":\"use another\"}\n",
          "primary", "register");
    SAYS("ERROR: the server is in recovery\nHINT: use another\n");
    CU_ASSERT_EQUAL(run.status, 1);
    RMCTL("{\"ok\":true,\"result\":{\"node_id\":3,\"node_name\":\"w\",\"kind\":\"witness\"}}\n", "member", "remove",
          "w");
    CU_ASSERT_STRING_EQUAL(run.errors, "NOTICE: node \"w\" (ID: 3) was removed from the cluster\n"); /* no PostgreSQL */
    RMCTL("{\"ok\":true,\"result\":{\"node_id\":3,\"node_name\":\"c\",\"kind\":\"data\"}}\n", "standby", "unregister",
          "--node-id=3", "--force", "--dry-run");
    expect_request("{\"command\":\"member_remove\",\"protocol\":1,\"node_name\":\"3\",\"number\":3,\"kind\":\"data\","
                   "\"dry_run\":true,\"spare_readers\":false,\"timeout_ms\":60000}");
    SAYS("DETAIL: if its raftmgrd runs, it then stops PostgreSQL there");
    RMCTL("{\"ok\":false,\"code\":\"REFUSED\",\"error\":\"there is a primary\"}\n", "standby", "promote");
    CU_ASSERT_EQUAL(run.status, 8);
    RMCTL("{\"ok\":false,\"code\":\"SWITCHOVER\",\"error\":\"no\"}\n", "propose-switchover");
    CU_ASSERT_EQUAL(run.status, 18);
    RMCTL("{\"ok\":false,\"code\":\"INCOMPLETE\",\"error\":\"no\"}\n", "propose-switchover");
    CU_ASSERT_EQUAL(run.status, 22);
    RMCTL("{\"ok\":false,\"code\":\"FROM THE FUTURE\",\"error\":\"no\"}\n", "pause");
    CU_ASSERT_EQUAL(run.status, 15);
}

/* "repmgr standby promote && move_vip": without a promotion, the script must not go on. */
static void a_promotion_without_its_code_fails(void)
{
    static const char answer[] = "{\"ok\":true,\"result\":{\"begun\":false,\"confirm\":\"1234abcd\"}}\n";

    write_config("data");
    RMCTL(answer, "standby", "promote", "-q", "-t");
    CU_ASSERT_EQUAL(run.status, 8);
    CU_ASSERT_EQUAL(strncmp(run.errors, "ERROR: this node was not promoted", 33), 0);
    SAYS("standby promote --confirm=1234abcd\n");
    RMCTL(answer, "standby", "promote", "--dry-run");
    CU_ASSERT_EQUAL(run.status, 0);
    SAYS("NOTICE: nothing was changed\nHINT: ");
}

static void switches_over(void)
{
    write_config("data");
    RMCTL("{\"progress\":\"node2 is within 0 B\",\"level\":\"INFO\"}\n{\"progress\":\"x\",\"level\":\"DEBUG\"}\n"
          "{\"ok\":true,\"result\":{}}\n",
          "propose-switchover", "--to", "node2", "--dry-run", "--timeout", "5");
    expect_request("{\"command\":\"switchover\",\"protocol\":1,\"to\":\"node2\",\"to_location\":\"\",\"dry_run\":true,"
                   "\"ends_pause\":false,\"timeout_ms\":5000,\"warm_timeout_s\":2}");
    CU_ASSERT_STRING_EQUAL(run.errors, "INFO: node2 is within 0 B\n"
                                       "INFO: prerequisites for executing STANDBY SWITCHOVER are met\n");
    RMCTL("{\"ok\":false,\"code\":\"REFUSED\",\"error\":\"node2 is unreachable\"}\n", "propose-switchover",
          "--dry-run");
    SAYS("ERROR: prerequisites for executing STANDBY SWITCHOVER are *not* met: node2 is unreachable\n");
    CU_ASSERT_EQUAL(run.status, 1);
    rmctl(
        (const char *const[]){
            "{\"ok\":true,\"result\":{\"from\":{\"node_id\":1,\"node_name\":\"node1\"},\"to\":{\"node_id\":2,"
            "\"node_name\":\"node2\"},\"token\":5,\"timeline\":2,\"outage_ms\":412}}\n",
            NULL },
        (const char *const[]){ "propose-switchover", "--to-location", "north", NULL });
    expect_request("{\"command\":\"switchover\",\"protocol\":1,\"to\":\"\",\"to_location\":\"north\",\"dry_run\":false,"
                   "\"ends_pause\":false,\"timeout_ms\":60000,\"warm_timeout_s\":30}");
    SAYS("NOTICE: node \"node2\" (ID: 2) is primary now: fencing token 5, timeline 2\n");
    SAYS("DETAIL: there was no primary for 412 ms\n");
    SAYS("NOTICE: STANDBY SWITCHOVER has completed successfully\n");
    CU_ASSERT_EQUAL(run.status, 0);
    RMCTL("", "propose-switchover", "--to", "node2", "--to-location", "north");
    SAYS("ERROR: a node and --to-location cannot be used together\n");
    RMCTL("", "propose-switchover", "--to-location", ""); /* "$SITE" of a script that has not set it */
    SAYS("ERROR: --to-location must not be empty\n");
}

/* The usual runbook of repmgr pauses the daemons first. After the switchover the cluster is as the operator left it. */
static void switches_over_during_a_pause(void)
{
    static const char paused[] = "{\"ok\":true,\"result\":{\"paused\":true}}\n";
    static const char done[] = "{\"ok\":true,\"result\":{}}\n";
    static const char armed[] = "{\"ok\":true,\"result\":{\"primary\":{\"node_id\":1},\"members\":[{\"node_id\":1,"
                                "\"guard_armed\":true}]}}\n";
    static const char failed[] = "{\"ok\":false,\"code\":\"SWITCHOVER\",\"error\":\"no\"}\n";
    static const char refused[] = "{\"ok\":false,\"code\":\"REFUSED\",\"error\":\"node1 is unreachable\"}\n";
    static const char *const plain[] = { "standby", "switchover", NULL };
    static const char *const unpaused[] = { "standby", "switchover", "--repmgrd-force-unpause", NULL };

    write_config("data");
    /* The status, the checks, the end of the pause, the primary's guard, the switchover, the pause. */
    rmctl((const char *const[]){ paused, done, done, armed, done, done, NULL }, plain);
    expect_request("{\"command\":\"pause\",\"protocol\":1}");
    SAYS("NOTICE: failover is paused again");
    CU_ASSERT_EQUAL(run.status, 0);
    rmctl((const char *const[]){ paused, done, done, armed, done, NULL }, unpaused);
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "\"switchover\""));
    CU_ASSERT_EQUAL(run.status, 0);
    rmctl((const char *const[]){ paused, refused, NULL }, plain); /* the pause stays */
    CU_ASSERT_PTR_NOT_NULL(strstr(run.request, "\"ends_pause\":true"));
    CU_ASSERT_EQUAL(run.status, 1);
    rmctl((const char *const[]){ paused, done, done, armed, failed, done, NULL }, plain);
    SAYS("NOTICE: failover is paused again");
    CU_ASSERT_EQUAL(run.status, 18);
    rmctl((const char *const[]){ paused, done, done, armed, done, refused, NULL }, plain);
    SAYS("ERROR: this node is the primary, but failover is not paused any more: node1 is unreachable\nHINT: run "
         "\"rmctl pause");
    CU_ASSERT_EQUAL(run.status, 22);
}

static void events(void)
{
    static const char answer[] =
        "{\"ok\":true,\"result\":{\"events\":[{\"node_id\":4,\"node_name\":\"node4\",\"event\":\"witness_register\","
        "\"successful\":true,\"at_us\":1795345177000000,\"details\":\"upstream node ID is 1\"},"
        "{\"node_id\":1,\"node_name\":\"\",\"event\":\"x\",\"successful\":false,\"at_us\":1795344884000000,"
        "\"details\":null}]}}\n";

    (void)setenv("TZ", "XYZ-2", 1); /* the times are local: two hours east of UTC */
    write_config("witness");        /* without a primary it asks no PostgreSQL for the table */
    RMCTL(answer, "cluster", "event");
    expect_request(
        "{\"command\":\"cluster_event\",\"protocol\":1,\"limit\":20,\"event\":\"\",\"node_id\":0,\"node_name\":\"\"}");
    CU_ASSERT_STRING_EQUAL(
        run.out, " Node ID | Name  | Event            | OK | Timestamp           | Details              \n"
                 "---------+-------+------------------+----+---------------------+-----------------------\n"
                 " 4       | node4 | witness_register | t  | 2026-11-22 12:59:37 | upstream node ID is 1\n"
                 " 1       |       | x                | f  | 2026-11-22 12:54:44 |                      \n\n");
    RMCTL(answer, "cluster", "event", "--csv", "--all", "--event", "x", "--node-id", "4");
    expect_request(
        "{\"command\":\"cluster_event\",\"protocol\":1,\"limit\":0,\"event\":\"x\",\"node_id\":4,\"node_name\":\"\"}");
    CU_ASSERT_STRING_EQUAL(run.out, "4,node4,witness_register,t,2026-11-22 12:59:37\n1,,x,f,2026-11-22 12:54:44\n");
    CU_ASSERT_STRING_EQUAL(run.errors, "");
    RMCTL("{\"ok\":true,\"result\":{\"events\":[],\"older\":true}}\n", "cluster", "event");
    CU_ASSERT_STRING_EQUAL(run.out, "no matching events found\n");
    SAYS("older ones are in the table repmgr.events\nDETAIL: the table was not read: this witness");
    CU_ASSERT_EQUAL(run.status, 0);
    RMCTL("{\"ok\":true,\"result\":{\"events\":[],\"primary_conninfo\":\"host=/nowhere\"}}\n", "cluster", "event",
          "--json");
    CU_ASSERT_STRING_EQUAL(run.out, "{\n  \"events\": []\n}\n");
    CU_ASSERT(run.status == 0 && run.errors[0] == '\0');
    write_config("data");
    (void)unsetenv("TZ");
}

/* repmgr's own settings do not come into raftmgr.conf, and a person can read that before the move. */
static void checks_repmgrs_file(void)
{
    static const char text[] =
        "node_id=2\nnode_name=node2\nconninfo='host=h'\ndata_directory='/nowhere/d'\n"
        "barman_host=b\nbarman_server=main\nwaldir='/wal'\n"
        "event_notifications='standby_register, standby_failure,standby_register_sync,standby,'\n"
        "repmgrd_service_start_command='sudo systemctl start repmgrd'\n";
    struct err err;

    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), text, strlen(text), 0600, &err), 0);
    RMCTL(NULL, "config", "check");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\nNot taken over by \"rmctl migrate\":\n"
                                           "  repmgrd_service_start_command: the command starts repmgrd\n"));
    CU_ASSERT_PTR_NULL(strstr(run.out, "log_file"));
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "no event \"standby_failure\". Use `"));
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "no event \"standby_register_sync\": a registration"));
    CU_ASSERT_PTR_NULL(strstr(run.out, "\"standby_register\""));
    CU_ASSERT_PTR_NULL(strstr(run.out, "standby_clone"));
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "clones from Barman are refused"));
    write_config("data");
    RMCTL(NULL, "config", "check");
    CU_ASSERT_PTR_NULL(strstr(run.out, "Not taken over"));
}

/* The password of the database is in the home of PostgreSQL's user, not of root. */
static void cleans_up_as_owner(void)
{
    write_config("data");
    RMCTL("{\"ok\":true,\"result\":{\"members\":[]}}\n", "cluster", "cleanup");
    SAYS(geteuid() == 0 ? "could not look at '/nowhere/d'" : "the cluster has no primary");
}

static void configuration(void)
{
    write_config("data");
    RMCTL("{\"ok\":true,\"result\":{\"name\":\"lease_ttl\",\"value\":\"6s\",\"old\":\"4s\"}}\n", "config", "set",
          "lease_ttl", "6s");
    expect_request("{\"command\":\"config_set\",\"protocol\":1,\"name\":\"lease_ttl\",\"value\":\"6s\"}");
    CU_ASSERT_STRING_EQUAL(run.errors, "NOTICE: lease_ttl is 6s on all nodes (was 4s)\n");
    RMCTL("{\"ok\":true,\"result\":{\"cluster\":{\"lease_ttl\":\"6s\"},\"file\":{\"lease_ttl\":\"4s\"},"
          "\"node\":{\"priority\":\"100\"},\"sources\":{\"lease_ttl\":\"default\",\"priority\":\"member\"}}}\n",
          "config", "show");
    CU_ASSERT_STRING_EQUAL(run.out, " Setting   | Scope   | Value | This node's file | From\n"
                                    "-----------+---------+-------+------------------+------------\n"
                                    " priority  | node    | 100   |                  | member set\n"
                                    " lease_ttl | cluster | 6s    | 4s               | default\n");
    RMCTL("{\"ok\":true,\"result\":{\"paused\":true,\"changed\":true}}\n", "pause");
    expect_request("{\"command\":\"pause\",\"protocol\":1}");
    SAYS("NOTICE: failover is paused");
    RMCTL("{\"ok\":true,\"result\":{\"paused\":false,\"changed\":false}}\n", "unpause");
    SAYS("NOTICE: failover was not paused\n");
}

static void shows(void)
{
    write_config("data");
    RMCTL("{\"ok\":true,\"result\":{\"members\":[]}}\n", "cluster", "show");
    expect_request("{\"command\":\"status\",\"protocol\":1}");
    SAYS("ERROR: no node records were found\n");
    CU_ASSERT_EQUAL(run.status, 1);
    RMCTL("{\"ok\":true,\"result\":{\"members\":[{\"node_id\":1,\"node_name\":\"a\",\"role\":\"primary\","
          "\"registered\":true,\"location\":\"default\",\"reachable\":false}]}}\n",
          "cluster", "show", "--csv");
    CU_ASSERT_STRING_EQUAL(run.out, "1,-1,-1\n");
    CU_ASSERT_STRING_EQUAL(run.errors, "");
    CU_ASSERT_EQUAL(run.status, 25);
    RMCTL("{\"ok\":true,\"result\":{\"members\":[{\"node_id\":1,\"role\":\"primary\",\"registered\":true}]}}\n",
          "cluster", "show", "--csv", "-h", "x", "-U", "x", "-R", "x", "-b", "/x");
    CU_ASSERT_STRING_EQUAL(run.errors, ""); /* cron would mail it */
    RMCTL("{\"ok\":true,\"result\":{\"cluster\":{},\"writable\":true,\"members\":[]}}\n", "status", "--json");
    json_t *printed = json_loads(run.out, 0, NULL);
    CU_ASSERT(result_true(printed, "writable"));
    json_decref(printed);
    CU_ASSERT_EQUAL(run.status, 0);
    RMCTL("{\"ok\":true,\"result\":{}}\n", "cluster", "show", "--csv", "--json");
    SAYS("only one of");
    CU_ASSERT_EQUAL(run.status, 1);
}

/* Scripts read the rows of repmgr's CSV by their names: each one is always there. */
static void csv_has_each_row(void)
{
    write_config("data");
    RMCTL("{\"ok\":true,\"result\":{\"status\":{\"primary\":{\"node_id\":2},\"members\":[{\"node_id\":2,"
          "\"node_name\":\"node2\",\"role\":\"primary\",\"pg\":\"primary\",\"registered\":true,\"reachable\":true}]},"
          "\"server\":{\"problem\":null,\"archive_mode\":\"off\",\"archive_ready\":0,\"slots\":[]}}}\n",
          "node", "status", "--csv");
    CU_ASSERT_PTR_NOT_NULL(strstr(run.out, "\"WAL archiving\",\"off\"\n\"Archive command\",\"(none)\"\n"
                                           "\"WALs pending archiving\",\"0\"\n"));
}

static void no_daemon(void)
{
    char long_answer[40000];

    write_config("data");
    (void)unlink(at_host("cli.sock"));
    RMCTL(NULL, "status");
    SAYS("ERROR: could not reach the local daemon at '");
    SAYS("No such file or directory\nHINT: is raftmgrd running");
    CU_ASSERT_EQUAL(run.status, 27);
    RMCTL("", "status");
    SAYS("ended the connection without an answer");
    CU_ASSERT_EQUAL(run.status, 27);
    RMCTL("{\"ok\":", "status");
    CU_ASSERT_EQUAL(run.status, 27);
    RMCTL("nonsense\n", "status");
    SAYS("is not understood");
    CU_ASSERT_EQUAL(run.status, 15);
    RMCTL("[1]\n", "status");
    CU_ASSERT_EQUAL(run.status, 15);
    RMCTL("{\"ok\":\"yes\"}\n", "status");
    CU_ASSERT_EQUAL(run.status, 15);
    /* More than one read, and more than one line in a read. */
    (void)snprintf(long_answer, sizeof long_answer, "{\"progress\":\"%0*d\"}\n{\"progress\":\"b\"}\n{\"ok\":true}\n",
                   30000, 7);
    RMCTL(long_answer, "pause", "-q");
    CU_ASSERT_EQUAL(run.status, 0);
    CU_ASSERT_STRING_EQUAL(run.errors, "");
}

/* A program that reads the objects goes on reading when the daemon is back. */
static void nothing_but_json_while_watching(void)
{
    write_config("data");
    (void)unlink(at_host("cli.sock"));
    lives_s = 1;
    RMCTL(NULL, "status", "--json", "--watch=60");
    SAYS("ERROR: could not reach the local daemon at '");
    CU_ASSERT_STRING_EQUAL(run.out, "\n");
    RMCTL(NULL, "status", "--watch=60");
    CU_ASSERT_EQUAL(strncmp(run.out, "could not reach", 15), 0);
    lives_s = 0;
}

/* Sends the request from this process, so that the wait can be short. */
static void slow_daemon(void)
{
    int listener = listen_on_socket();
    json_t *result = NULL;
    char hint[HINT_SIZE];
    struct err err;

    CU_ASSERT_EQUAL(control_ask(at_host("cli.sock"), "status", NULL, 50, &result, hint, &err), -ERR_TIMEOUT);
    CU_ASSERT_PTR_NULL(result);
    CU_ASSERT_PTR_NOT_NULL(strstr(hint, "another host"));
    CU_ASSERT_EQUAL(control_ask(at_host("cli.sock"), "pause", NULL, 50, &result, hint, &err), -ERR_TIMEOUT);
    CU_ASSERT_PTR_NOT_NULL(strstr(hint, "rmctl status"));
    (void)close(listener);
    CU_ASSERT_EQUAL(control_ask(at_host("cli.sock"), "status", NULL, 50, &result, hint, &err), -ERR_DAEMON);
}

static void bad_configuration(void)
{
    struct err err;
    static const char text[] = "node_id=2\npriority=high\nlocation=''\n";

    CU_ASSERT_EQUAL(file_replace(at_host("cli.conf"), text, sizeof text - 1, 0600, &err), 0);
    RMCTL(NULL, "status");
    SAYS("priority must be a whole number, not 'high'");
    SAYS("location must not be empty");
    CU_ASSERT_EQUAL(run.status, 1);
    (void)unlink(at_host("cli.conf"));
    RMCTL(NULL, "status");
    SAYS("cannot be found: No such file or directory\n");
    CU_ASSERT_EQUAL(run.status, 1);
}

/* Refusals that need no server come before rmctl searches for one. */
static void clone_refusals(void)
{
    bool root = geteuid() == 0;

    write_config("data");
    RMCTL(NULL, "standby", "clone");
    SAYS(root ? "ERROR: standby clone cannot be run as root: " : "host name of the source node must be provided");
    CU_ASSERT_EQUAL(run.status, 1);
    write_config("witness");
    RMCTL(NULL, "standby", "clone", "-h", "x");
    SAYS(root ? "HINT: run it as the user that is to own the data directory\n" : "a witness has no data to clone");
    CU_ASSERT_EQUAL(run.status, 1);
}

static void dsn_names_its_limits(void)
{
    static const char status[] = "{\"ok\":true,\"result\":{\"members\":[{\"node_id\":1,\"kind\":\"data\","
                                 "\"registered\":true,\"conninfo\":\"host=db1\"}]}}\n";

    write_config("data");
    RMCTL(status, "dsn", "--driver", "npgsql");
    SAYS("free connection of the pool");
    RMCTL(status, "dsn", "--driver", "libpq");
    SAYS("Windows or macOS ignores tcp_user_timeout");
}

static const struct unit_test tests[] = {
    { "dsn says where its timeouts act otherwise", dsn_names_its_limits },
    { "register: the documented request, and repmgr's output", registers },
    { "register hands over what clone was told", hands_over_what_clone_was_told },
    { "a refusal has its reason, its hint and repmgr's exit status", refusals },
    { "standby promote without its code fails", a_promotion_without_its_code_fails },
    { "propose-switchover: checks, dry run, result", switches_over },
    { "standby switchover ends a pause, and pauses again", switches_over_during_a_pause },
    { "cluster event: filters, table, CSV", events },
    { "config and pause", configuration },
    { "what migrate leaves behind of a repmgr.conf", checks_repmgrs_file },
    { "root deletes monitoring records as the owner of the data", cleans_up_as_owner },
    { "cluster show and status --json", shows },
    { "node status --csv has each row of repmgr's", csv_has_each_row },
    { "no daemon, half an answer, nonsense", no_daemon },
    { "status --json --watch prints nothing but JSON", nothing_but_json_while_watching },
    { "a daemon that does not answer", slow_daemon },
    { "standby clone is refused where it cannot be meant", clone_refusals },
    { "all errors of a bad configuration are printed", bad_configuration },
};

const struct unit_suite suite_cli_control = UNIT_SUITE("cli_control", tests);
