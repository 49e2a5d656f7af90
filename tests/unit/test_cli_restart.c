/* test_cli_restart.c - rmctl restart --all: which nodes restart, in which order, and what the next command has to do.
 */
#include "played_daemon.h"

#define HALF_BACK                                                                                                      \
    "{\"ok\":true,\"result\":{\"members\":[{\"kind\":\"data\",\"answering\":true},{\"kind\":\"data\"}]}}\n"
/* The answers to the first wait, in which all nodes take the present parameters. */
#define PARAMETERS(state)                                                                                              \
    "{\"ok\":true,\"result\":{\"members\":[{\"node_name\":\"node1\",\"shared_parameters\":" state "}]}}\n"
#define NO_LOSSES "{\"ok\":true,\"result\":{\"losses\":\"\"}}\n"
#define PARAMETERS_TAKEN PARAMETERS("null")
#define RESTART_STATUS(attached)                                                                                       \
    "{\"ok\":true,\"result\":{\"primary\":{\"node_id\":1},\"survivable\":{\"one_more_failure\":false},\"members\":["   \
    "{\"node_id\":1,\"node_name\":\"node1\",\"kind\":\"data\",\"answering\":true,\"lsn\":\"0/5\"},"                    \
    "{\"node_id\":2,\"node_name\":\"node2\",\"kind\":\"data\",\"answering\":true,\"streaming\":true,"                  \
    "\"replayed_lsn\":\"0/5\",\"attached\":" attached "}]}}\n"

/* Only the standby can replace the primary. At first it is not back from an earlier restart. The cluster may have been
 * in this state before the command, too. */
static void restarts_all(void)
{
    static const char *const answers[] = {
        PARAMETERS_TAKEN,
        HALF_BACK,
        HALF_BACK,
        RESTART_STATUS("\"streaming\""),
        RESTART_STATUS("\"streaming\""),
        RESTART_STATUS("\"streaming\""),
        "{\"ok\":true,\"result\":{\"node\":{\"node_id\":2,\"node_name\":\"node2\"},\"role\":\"standby\"}}\n",
        RESTART_STATUS("null"),
        RESTART_STATUS("\"catchup\""),
        RESTART_STATUS("\"streaming\""),
        NO_LOSSES,
        "{\"ok\":true,\"result\":{\"to\":{\"node_id\":2,\"node_name\":\"node2\"},\"token\":5,\"timeline\":2}}\n",
        NULL,
    };

    write_config("data");
    rmctl(answers, (const char *const[]){ "restart", "--all", NULL });
    SAYS("NOTICE: node \"node2\" (ID: 2) is primary now: fencing token 5, timeline 2\n");
    CU_ASSERT_PTR_NULL(strstr(run.errors, "left out"));
    CU_ASSERT_EQUAL(run.status, 0);
}

#define LOWERED_STATUS(primary, restart1, restart2)                                                                    \
    "{\"ok\":true,\"result\":{\"primary\":{\"node_id\":" primary "},\"members\":["                                     \
    "{\"node_id\":1,\"node_name\":\"node1\",\"kind\":\"data\",\"answering\":true,\"streaming\":true,"                  \
    "\"lsn\":\"0/5\",\"replayed_lsn\":\"0/5\",\"restart\":" restart1 "},"                                              \
    "{\"node_id\":2,\"node_name\":\"node2\",\"kind\":\"data\",\"answering\":true,\"streaming\":true,"                  \
    "\"lsn\":\"0/5\",\"replayed_lsn\":\"0/5\",\"restart\":" restart2 "}]}}\n"
#define RESTARTED(name)                                                                                                \
    "{\"ok\":true,\"result\":{\"node\":{\"node_id\":0,\"node_name\":\"" name "\"},\"role\":\"standby\"}}\n"

/* A value was lowered. The primary restarts in its place first, also if that shows late or if a failover comes between.
 */
static void restarts_all_again(void)
{
    static const char *const answers[] = {
        PARAMETERS_TAKEN,
        LOWERED_STATUS("1", "null", "null"), /* it does not show yet */
        LOWERED_STATUS("1", "null", "null"),
        LOWERED_STATUS("1", "\"in place\"", "null"),
        LOWERED_STATUS("1", "\"in place\"", "null"),
        LOWERED_STATUS("1", "\"in place\"", "null"),
        RESTARTED("node1"),
        LOWERED_STATUS("2", "null", "\"in place\""), /* node1 was away for too long */
        LOWERED_STATUS("2", "null", "\"in place\""),
        LOWERED_STATUS("2", "null", "\"in place\""),
        RESTARTED("node2"),
        LOWERED_STATUS("2", "null", "null"),
        RESTARTED("node1"),
        NULL,
    };

    write_config("data");
    rmctl(answers, (const char *const[]){ "restart", "--all", NULL });
    CU_ASSERT_STRING_EQUAL(run.errors,
                           "NOTICE: the restarts begin again: the primary has to restart before the standbys\n"
                           "NOTICE: PostgreSQL on node \"node1\" was restarted, and was unavailable for 0 ms\n"
                           "NOTICE: the restarts begin again: another node has become primary\n"
                           "NOTICE: PostgreSQL on node \"node2\" was restarted, and was unavailable for 0 ms\n"
                           "NOTICE: PostgreSQL on node \"node1\" was restarted, and was unavailable for 0 ms\n"
                           "ERROR: all nodes are restarted, but a failover or another command has changed the primary\n"
                           "HINT: \"rmctl why\" says what has happened\n");
    CU_ASSERT_EQUAL(run.status, 5);
}

/* The standby that was restarted before the interruption is left out, and a failure names what is left to do. */
static void restarts_the_rest(void)
{
    static const char *const answers[] = {
        PARAMETERS_TAKEN,
        LOWERED_STATUS("1", "\"needed\"", "null"),
        LOWERED_STATUS("1", "\"needed\"", "\"needed\""), /* all wait: nothing to wait for */
        LOWERED_STATUS("1", "\"needed\"", "null"),
        LOWERED_STATUS("1", "\"needed\"", "null"),
        NO_LOSSES,
        "{\"ok\":false,\"code\":\"REFUSED\",\"error\":\"no\"}\n",
        NULL,
    };
    /* Standbys keep a higher value until their primary has the lower one. Then they need a restart, too. */
    static const char *const lowered[] = {
        PARAMETERS("\"loading\""),
        PARAMETERS("\"loading\""),
        PARAMETERS_TAKEN,
        LOWERED_STATUS("1", "\"in place\"", "\"needed\""),
        LOWERED_STATUS("1", "\"in place\"", "null"),
        LOWERED_STATUS("1", "\"in place\"", "null"),
        RESTARTED("node1"),
        LOWERED_STATUS("1", "null", "null"),
        RESTARTED("node2"),
        NULL,
    };

    write_config("data");
    rmctl(answers, (const char *const[]){ "restart", "--all", NULL });
    CU_ASSERT_STRING_EQUAL(
        run.errors, "INFO: node \"node2\" does not wait for a restart, and is left out: --force restarts it too\n"
                    "WARNING: not restarted: \"node1\". To continue, run:\n    rmctl restart --pending\n"
                    "ERROR: no\nHINT: to restart the primary without a switchover, run:\n    rmctl restart "
                    "node1\n");
    CU_ASSERT_EQUAL(run.status, 1);
    rmctl(lowered, (const char *const[]){ "restart", "--all", NULL });
    SAYS("node \"node2\" was restarted");
}

static const struct unit_test tests[] = {
    { "it waits for each standby that it has restarted", restarts_all },
    { "it begins again if the order no longer fits", restarts_all_again },
    { "it goes on with the nodes that still wait", restarts_the_rest },
};

const struct unit_suite suite_cli_restart = UNIT_SUITE("cli_restart", tests);
