/*
 * test_cli_node.c - node check and status --nagios. Monitoring parses these lines and exit statuses, so they must equal
 * repmgr's. A check that cannot be made must be UNKNOWN, never OK.
 */
#include "cli/show/csv.h"

#include <stdlib.h>

#include "cli/show/node_checks.h"
#include "cli/show/status_nagios.h"
#include "decoded.h"
#include "unit.h"

static struct settings settings;
static struct node_view view;
static json_t *answer;
static struct node_reply reply;

/* An answer of the daemon of node `id`: members as given, and the details of its server. */
static void open_node(int32_t id, const char *members, const char *server)
{
    char text[4096];

    settings_init(&settings);
    settings.node_id = id;
    (void)text_copy(settings.data_directory, sizeof settings.data_directory, "/d");
    (void)snprintf(text, sizeof text, "{\"status\":{\"primary\":{\"node_id\":1},\"members\":[%s]},\"server\":%s}",
                   members, server);
    answer = json_loads(text, 0, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
    node_reply_release(&reply);
    node_reply_read(answer, &reply);
    CU_ASSERT_EQUAL_FATAL(node_view_make(&reply, &settings, &view, NULL), 0);
}

#define LOST "{\"node_id\":1,\"node_name\":\"node1\",\"role\":\"primary\",\"registered\":true,\"reachable\":false}"
#define ONE                                                                                                            \
    "{\"node_id\":1,\"node_name\":\"node1\",\"role\":\"primary\",\"pg\":\"primary\",\"registered\":true,"              \
    "\"reachable\":true,\"slot\":\"repmgr_slot_1\"}"
#define TWO(more)                                                                                                      \
    "{\"node_id\":2,\"node_name\":\"node2\",\"role\":\"standby\",\"pg\":\"standby\",\"registered\":true,"              \
    "\"slot\":\"repmgr_slot_2\",\"upstream\":1" more "}"
#define THREE(more)                                                                                                    \
    "{\"node_id\":3,\"node_name\":\"node3\",\"role\":\"standby\",\"pg\":\"standby\",\"registered\":true,"              \
    "\"slot\":\"repmgr_slot_3\",\"upstream\":1" more "}"
#define STOPPED "{\"node_id\":2,\"node_name\":\"node2\",\"role\":\"standby\",\"pg\":\"stopped\",\"lag_bytes\":0}"
#define ATTACHED ",\"attached\":\"streaming\",\"lag_ms\":0"
#define SLOT(name, active) "{\"name\":\"" name "\",\"active\":" active "}"
#define SERVER(ready, slots)                                                                                           \
    "{\"problem\":null,\"data_directory\":\"/d\",\"archive_ready\":" ready ",\"slots\":[" slots "]}"

/* The line for Nagios. */
static void expect_line(enum option_id option, const char *line)
{
    const struct check_kind *kind = check_kinds;
    struct check check;
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    while (kind->option != option)
        kind++;
    check_make(kind, &view, NULL, &check);
    check_nagios_line(kind->service, check.status, check.brief[0] ? check.brief : check.text, check.metrics, out);
    check_release(&check);
    CU_ASSERT_EQUAL(fclose(out), 0);
    text[strcspn(text, "\n")] = '\0';
    CU_ASSERT_STRING_EQUAL(text, line);
    free(text);
}

/* What the real repmgr prints in these states. */
static void literal(void)
{
    open_node(1, ONE "," TWO(ATTACHED) "," THREE(ATTACHED),
              SERVER("0", SLOT("repmgr_slot_2", "true") "," SLOT("repmgr_slot_3", "true")));
    expect_line(OPTION_CHECK_ARCHIVE, "REPMGR_ARCHIVE_READY OK: 0 pending archive ready files | files=0;16;128");
    expect_line(OPTION_CHECK_DOWNSTREAM,
                "REPMGR_DOWNSTREAM_SERVERS OK: 2 of 2 downstream nodes attached | attached=2, missing=0");
    expect_line(OPTION_CHECK_UPSTREAM, "REPMGR_UPSTREAM_SERVER OK: N/A - node is primary");
    expect_line(OPTION_CHECK_ROLE, "REPMGR_SERVER_ROLE OK: node is primary");
    expect_line(OPTION_CHECK_SLOTS,
                "REPMGR_INACTIVE_SLOTS OK: 2 of 2 physical replication slots are active | slots=2;0");
    expect_line(OPTION_CHECK_MISSING_SLOTS,
                "REPMGR_MISSING_SLOTS OK: node has no missing physical replication slots | missing_slots=0");
    expect_line(OPTION_CHECK_DATA_DIRECTORY, "REPMGR_DATA_DIRECTORY OK: /d");
    expect_line(OPTION_CHECK_DAEMON, "REPMGRD OK: repmgrd running");
    json_decref(answer);

    open_node(1, ONE "," TWO(ATTACHED) "," THREE(""), SERVER("17", SLOT("mine", "false")));
    expect_line(OPTION_CHECK_ARCHIVE, "REPMGR_ARCHIVE_READY WARNING: 17 pending archive ready files | files=17;16;128");
    expect_line(OPTION_CHECK_DOWNSTREAM, "REPMGR_DOWNSTREAM_SERVERS CRITICAL: 1 of 2 downstream nodes not attached "
                                         "(missing: node3 (ID: 3)) | attached=1, missing=1");
    expect_line(OPTION_CHECK_SLOTS,
                "REPMGR_INACTIVE_SLOTS CRITICAL: 1 of 1 physical replication slots are inactive | slots=1;1");
    expect_line(OPTION_CHECK_MISSING_SLOTS,
                "REPMGR_MISSING_SLOTS CRITICAL: 2 physical replication slots are missing: repmgr_slot_2, "
                "repmgr_slot_3 | missing_slots=2;repmgr_slot_2,repmgr_slot_3");
    json_decref(answer);
}

static void standbys(void)
{
    open_node(2, ONE "," TWO(ATTACHED), SERVER("0", SLOT("repmgr_slot_1", "false")));
    expect_line(OPTION_CHECK_LAG, "REPMGR_REPLICATION_LAG OK: 0 seconds | lag=0;300;600");
    expect_line(OPTION_CHECK_SLOTS,
                "REPMGR_INACTIVE_SLOTS OK: 1 physical replication slots are ready for a failover | slots=1;0");
    json_decref(answer);

    /* Not attached: it has replayed all that it received, and is behind all the same. */
    open_node(2, ONE "," TWO(",\"lag_bytes\":100"), "{\"replay_age_ms\":600000,\"slots\":[]}");
    expect_line(OPTION_CHECK_LAG, "REPMGR_REPLICATION_LAG CRITICAL: 600 seconds | lag=600;300;600");
    expect_line(OPTION_CHECK_UPSTREAM, "REPMGR_UPSTREAM_SERVER CRITICAL: node \"node2\" (ID: 2) is not attached to "
                                       "expected upstream node \"node1\" (ID: 1)");
    json_decref(answer);
    open_node(2, ONE "," TWO(",\"lag_bytes\":0"), "{\"replay_age_ms\":600000,\"slots\":[]}");
    expect_line(OPTION_CHECK_LAG, "REPMGR_REPLICATION_LAG OK: 0 seconds | lag=0;300;600");
    json_decref(answer);
    /* Cut off from the primary: its last known position is old, too. */
    open_node(2, LOST "," TWO(",\"lag_bytes\":0"), "{\"replay_age_ms\":600000,\"slots\":[]}");
    expect_line(OPTION_CHECK_LAG, "REPMGR_REPLICATION_LAG CRITICAL: 600 seconds | lag=600;300;600");
    json_decref(answer);
}

/* Each check of the server is UNKNOWN without its details, and without a daemon. */
static void unknown(void)
{
    const struct err down = { .code = ERR_DAEMON, .text = "no daemon" };
    const struct err denied = { .code = ERR_REFUSED, .text = "not yours" };
    struct check check;

    open_node(2, ONE "," STOPPED, "null");
    expect_line(OPTION_CHECK_ROLE, "REPMGR_SERVER_ROLE CRITICAL: PostgreSQL is not running (stopped)");
    expect_line(OPTION_CHECK_LAG, "REPMGR_REPLICATION_LAG UNKNOWN: PostgreSQL is not running (stopped)");
    json_decref(answer);
    open_node(1, ONE, "{\"problem\":\"too many clients\"}");
    expect_line(OPTION_CHECK_ARCHIVE, "REPMGR_ARCHIVE_READY UNKNOWN: too many clients");
    expect_line(OPTION_CHECK_SLOTS, "REPMGR_INACTIVE_SLOTS UNKNOWN: too many clients");
    expect_line(OPTION_CHECK_MISSING_SLOTS, "REPMGR_MISSING_SLOTS UNKNOWN: too many clients");
    expect_line(OPTION_CHECK_DATA_DIRECTORY, "REPMGR_DATA_DIRECTORY UNKNOWN: too many clients");
    json_decref(answer);
    for (const struct check_kind *kind = check_kinds; kind->name; kind++) {
        bool daemon = kind->option == OPTION_CHECK_DAEMON;
        check_make(kind, NULL, &down, &check);
        CU_ASSERT_EQUAL(check.status, daemon ? CHECK_CRITICAL : CHECK_UNKNOWN);
        check_release(&check);
        check_make(kind, NULL, &denied, &check);
        CU_ASSERT_EQUAL(check.status, CHECK_UNKNOWN);
        check_release(&check);
    }
    node_reply_release(&reply);
    node_reply_read(json_null(), &reply);
    CU_ASSERT_EQUAL(node_view_make(&reply, &settings, &view, NULL), -(int)ERR_CONFIG);
}

static void expect_cluster(const char *status, const char *line)
{
    const struct err down = { .code = ERR_DAEMON, .text = "could not reach it" };
    json_t *object = status ? json_loads(status, 0, NULL) : NULL;
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    (void)status_nagios(decoded(object), &down, out);
    CU_ASSERT_EQUAL(fclose(out), 0);
    CU_ASSERT_STRING_EQUAL(text, line);
    free(text);
    json_decref(object);
}

#define WRITABLE                                                                                                       \
    "{\"cluster\":{},\"writable\":true,\"primary\":{\"node_name\":\"a\"},\"members\":[{\"reachable\":true}]"

static void whole_cluster(void)
{
    expect_cluster(WRITABLE ",\"survivable\":{\"one_more_failure\":true}}",
                   "RAFTMGR OK: the cluster accepts writes on a, and one more failure is survivable | members=1 "
                   "reachable=1\n");
    expect_cluster(WRITABLE ",\"survivable\":{\"one_more_failure\":true},\"problems\":[\"x | y\"]}",
                   "RAFTMGR WARNING: the cluster accepts writes on a, but needs repair: x   y | members=1 "
                   "reachable=1\n");
    expect_cluster(WRITABLE ",\"survivable\":{\"one_more_failure\":false,\"why\":\"no standby\"}}",
                   "RAFTMGR WARNING: the cluster accepts writes on a, but does not survive one more failure: no "
                   "standby | members=1 reachable=1\n");
    expect_cluster(WRITABLE ",\"paused\":true}", "RAFTMGR WARNING: the cluster accepts writes on a, but failover is "
                                                 "paused | members=1 reachable=1\n");
    expect_cluster("{\"cluster\":{},\"writable\":false}",
                   "RAFTMGR CRITICAL: the cluster accepts no writes | members=0 reachable=0\n");
    expect_cluster("{\"cluster\":{},\"writable\":null}",
                   "RAFTMGR CRITICAL: this node does not know whether the cluster "
                   "accepts writes | members=0 reachable=0\n");
    expect_cluster(NULL, "RAFTMGR CRITICAL: could not reach it\n");
}

static void quotes(void)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    csv_row("a", "say \"b\", c", out);
    CU_ASSERT_EQUAL(fclose(out), 0);
    CU_ASSERT_STRING_EQUAL(text, "\"a\",\"say \"\"b\"\", c\"\n");
    free(text);
}

static const struct unit_test tests[] = {
    { "the lines for Nagios are repmgr's", literal },
    { "a standby: its lag, also while it receives nothing, and its waiting slots", standbys },
    { "what cannot be checked is unknown", unknown },
    { "the whole cluster in one line", whole_cluster },
    { "quotes in CSV are doubled", quotes },
};
const struct unit_suite suite_cli_node = UNIT_SUITE("cli_node", tests);
