/*
 * test_cli_cluster.c - cluster show. Existing scripts parse repmgr's table and CSV. So the text must equal repmgr's,
 * blanks included, and the same states must be written the same way and counted as issues.
 */
#include "cli/show/cluster_view.h"

#include <stdlib.h>

#include "decoded.h"
#include "unit.h"

static struct cluster_view view;

/* A status object with these members; node 3 is left out of `registered`. */
static json_t *members(const char *text)
{
    json_error_t problem;
    json_t *list = json_loads(text, 0, &problem);

    if (!list)
        printf("\n  test: %s\n", problem.text);
    CU_ASSERT_PTR_NOT_NULL_FATAL(list);
    return json_pack("{s:o}", "members", list);
}

static char *table_of(json_t *status, bool compact, bool csv)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    cluster_view_make(decoded(status), &view);
    if (csv)
        cluster_view_csv(&view, out);
    else
        cluster_view_table(&view, compact, out);
    CU_ASSERT_EQUAL(fclose(out), 0);
    return text;
}

#define CONNINFO(port) "host=127.0.0.1 port=" port " user=repmgr dbname=repmgr connect_timeout=2"
#define COMMON(id, name, role)                                                                                         \
    "{\"node_id\":" id ",\"node_name\":\"" name "\",\"role\":\"" role "\",\"location\":\"default\",\"priority\":100,"  \
    "\"registered\":true,\"active\":true,\"reachable\":true,\"answering\":true,\"timeline\":1,"
#define PRIMARY COMMON("1", "node1", "primary") "\"pg\":\"primary\",\"conninfo\":\"" CONNINFO("7401") "\"}"
#define STANDBY(id, port)                                                                                              \
    COMMON(id, "node" id, "standby")                                                                                   \
    "\"pg\":\"standby\",\"upstream\":1,\"attached\":\"streaming\",\"conninfo\":\"" CONNINFO(port) "\"}"
#define WITNESS COMMON("4", "node4", "witness") "\"pg\":null,\"conninfo\":\"" CONNINFO("7404") "\"}"

/* The output of the real repmgr for such a cluster. */
static void literal(void)
{
    json_t *status = members("[" PRIMARY "," STANDBY("2", "7402") "," STANDBY("3", "7403") "," WITNESS "]");
    char *text = table_of(status, false, false);

    CU_ASSERT_STRING_EQUAL(
        text, " ID | Name  | Role    | Status    | Upstream | Location | Priority | Timeline | Connection string"
              "                                                   \n"
              "----+-------+---------+-----------+----------+----------+----------+----------+----------------------"
              "------------------------------------------------\n"
              " 1  | node1 | primary | * running |          | default  | 100      | 1        | " CONNINFO(
                  "7401") "\n"
                          " 2  | node2 | standby |   running | node1    | default  | 100      | 1        | " CONNINFO(
                              "7402") "\n"
                                      " 3  | node3 | standby |   running | node1    | default  | 100      | 1        "
                                      "| " CONNINFO("7403") "\n"
                                                            " 4  | node4 | witness | * running | node1    | default  | "
                                                            "0        | n/a      | " CONNINFO("7404") "\n");
    free(text);
    CU_ASSERT_EQUAL(view.issue_count, 0);
    CU_ASSERT_FALSE(view.wrong);
    text = table_of(status, true, false);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " ID | Name  | Role    | Status    | Upstream | Location | Prio. | TLI\n"
                                        "----+-------+---------+-----------+----------+----------+-------+-----\n"
                                        " 1  | node1 | primary | * running |          | default  | 100   | 1   \n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " 4  | node4 | witness | * running | node1    | default  | 0     | n/a \n"));
    free(text);
    text = table_of(status, false, true);
    CU_ASSERT_STRING_EQUAL(text, "1,0,0\n2,0,1\n3,0,1\n4,0,0\n");
    free(text);
    json_decref(status);
}

struct state {
    int64_t id;
    const char *change; /* merged into the member of that id */
    const char *status;
    const char *upstream;
    const char *issue; /* NULL: none */
    const char *csv;
};

static const struct state states[] = {
    { 1, "{\"pg\":\"standby\"}", "! running as standby", "",
      "node \"node1\" (ID: 1) is registered as primary but running as standby", "1,0,1" },
    { 1, "{\"active\":false}", "! running", "",
      "node \"node1\" (ID: 1) is running but the repmgr node record is inactive", "1,0,0" },
    { 1, "{\"active\":false,\"pg\":\"standby\"}", "! running as standby", "",
      "node \"node1\" (ID: 1) is registered as an inactive primary but running as standby", "1,0,1" },
    { 1, "{\"pg\":\"stopped\"}", "? unreachable", "",
      "node \"node1\" (ID: 1) is registered as an active primary but is unreachable", "1,-1,-1" },
    { 1, "{\"answering\":false}", "? running", "", "unable to connect to node \"node1\" (ID: 1)", "1,-1,-1" },
    { 1, "{\"active\":false,\"reachable\":false}", "- failed", "", "unable to connect to node \"node1\" (ID: 1)",
      "1,-1,-1" },
    { 2, "{\"pg\":\"primary\"}", "! running as primary", "node1",
      "node \"node2\" (ID: 2) is registered as standby but running as primary", "2,0,0" },
    { 2, "{\"pg\":\"primary\",\"active\":false}", "! running as primary", "node1",
      "node \"node2\" (ID: 2) is running as primary but the repmgr node record is inactive", "2,0,0" },
    { 2, "{\"active\":false}", "! running", "node1",
      "node \"node2\" (ID: 2) is running but the repmgr node record is inactive", "2,0,1" },
    { 2, "{\"reachable\":false}", "? unreachable", "? node1",
      "node \"node2\" (ID: 2) is registered as an active standby but is unreachable", "2,-1,-1" },
    { 2, "{\"pg\":\"starting\"}", "? unreachable", "? node1",
      "node \"node2\" (ID: 2) is registered as an active standby but is unreachable", "2,-1,-1" },
    { 2, "{\"attached\":null}", "  running", "! node1",
      "node \"node2\" (ID: 2) is not attached to its upstream node \"node1\" (ID: 1)", "2,0,1" },
    { 2, "{\"attached\":\"catchup\"}", "  running", "? node1",
      "node \"node2\" (ID: 2) attached to its upstream node \"node1\" (ID: 1) in state \"catchup\"", "2,0,1" },
    { 2, "{\"upstream\":0}", "  running", "!",
      "node \"node2\" (ID: 2) reports it has no upstream (expected: \"node1\")", "2,0,1" },
    { 2, "{\"upstream\":4}", "  running", "! node4",
      "node \"node2\" (ID: 2) reports a different upstream (reported: \"node4\", expected \"node1\")", "2,0,1" },
    { 2, "{\"replay_paused\":true}", "  running", "node1",
      "WAL replay is paused on node \"node2\" (ID: 2) with WAL replay pending; this node cannot be manually promoted "
      "until WAL replay is resumed",
      "2,0,1" },
    { 4, "{\"reachable\":false}", "? unreachable", "? node1", "unable to connect to node \"node4\" (ID: 4)",
      "4,-1,-1" },
    { 4, "{\"active\":false}", "! running", "node1", NULL, "4,0,0" },
};

static bool has_issue(const char *text)
{
    for (size_t i = 0; i < view.issue_count; i++)
        if (!strcmp(view.issues[i], text))
            return true;
    return false;
}

static void each_state(void)
{
    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        const struct state *state = &states[i];
        json_t *status = members("[" PRIMARY "," STANDBY("2", "7402") "," WITNESS "]");
        json_t *list = json_object_get(status, "members");
        json_t *change = json_loads(state->change, 0, NULL);
        size_t place = state->id == 4 ? 2 : (size_t)state->id - 1;
        char *csv;

        CU_ASSERT_EQUAL(json_object_update(json_array_get(list, place), change), 0);
        csv = table_of(status, false, true);
        CU_ASSERT_STRING_EQUAL(view.rows[place].status, state->status);
        CU_ASSERT_STRING_EQUAL(view.rows[place].upstream, state->upstream);
        CU_ASSERT_PTR_NOT_NULL(strstr(csv, state->csv));
        CU_ASSERT(view.wrong);
        CU_ASSERT(!state->issue || has_issue(state->issue));
        if (strcmp(view.rows[place].status, state->status) != 0 || (state->issue && !has_issue(state->issue)))
            printf("\n  %s: '%s' '%s'\n", state->change, view.rows[place].status,
                   view.issue_count ? view.issues[0] : "");
        free(csv);
        json_decref(change);
        json_decref(status);
    }
}

static void primary_gone(void)
{
    json_t *status = members("[" PRIMARY "," STANDBY("2", "7402") "," WITNESS "]");
    json_t *primary = json_array_get(json_object_get(status, "members"), 0);

    (void)json_object_set_new(primary, "reachable", json_false());
    free(table_of(status, false, false));
    CU_ASSERT_EQUAL(view.issue_count, 5);
    CU_ASSERT(has_issue("unable to connect to node \"node1\" (ID: 1)"));
    CU_ASSERT(has_issue("unable to connect to node \"node2\" (ID: 2)'s upstream node \"node1\" (ID: 1)"));
    CU_ASSERT(has_issue("unable to determine if node \"node2\" (ID: 2) is attached to its upstream node \"node1\" "
                        "(ID: 1)"));
    CU_ASSERT(has_issue("unable to connect to node \"node4\" (ID: 4)'s upstream node \"node1\" (ID: 1)"));
    CU_ASSERT_STRING_EQUAL(view.rows[1].upstream, "? node1");
    CU_ASSERT_STRING_EQUAL(view.rows[0].timeline, "");
    CU_ASSERT(view.unreachable);
    json_decref(status);
}

static void registered_only(void)
{
    json_t *status = members("[" PRIMARY "," STANDBY("2", "7402") "]");

    (void)json_object_set_new(json_array_get(json_object_get(status, "members"), 1), "registered", json_false());
    free(table_of(status, false, false));
    CU_ASSERT_EQUAL(view.count, 1);
    CU_ASSERT_EQUAL(view.issue_count, 0);
    json_decref(status);
}

/* Prints to a text, which the caller frees. */
#define PRINTED(text, print)                                                                                           \
    do {                                                                                                               \
        size_t size_;                                                                                                  \
        FILE *out = open_memstream(&(text), &size_);                                                                   \
        CU_ASSERT_PTR_NOT_NULL_FATAL(out);                                                                             \
        print;                                                                                                         \
        CU_ASSERT_EQUAL(fclose(out), 0);                                                                               \
    } while (0)

/* The layout is repmgr's: its table, its compact and detailed ones, and its CSV with ten fields. */
static void services(void)
{
    json_t *status = members("[" PRIMARY "," STANDBY("2", "7402") "," STANDBY("3", "7403") "]");
    json_t *list = json_object_get(status, "members");
    char *text = NULL;

    (void)json_object_update_new(json_array_get(list, 0), json_pack("{s:i}", "daemon_pid", 17641));
    (void)json_object_update_new(json_array_get(list, 1),
                                 json_pack("{s:i, s:i}", "daemon_pid", 17656, "primary_seen_ms", 2100));
    (void)json_object_update_new(json_array_get(list, 2), json_pack("{s:b, s:b}", "reachable", 0, "daemon_ended", 1));
    const struct status *read = decoded(status);
    cluster_view_make(read, &view);
    PRINTED(text, service_view_table(&view, read, false, false, out));
    CU_ASSERT_STRING_EQUAL(
        text,
        " ID | Name  | Role    | Status        | Upstream | repmgrd     | PID   | Paused? | Upstream last seen\n"
        "----+-------+---------+---------------+----------+-------------+-------+---------+--------------------\n"
        " 1  | node1 | primary | * running     |          | running     | 17641 | no      | n/a                \n"
        " 2  | node2 | standby |   running     | node1    | running     | 17656 | no      | 2 second(s) ago    \n"
        " 3  | node3 | standby | ? unreachable | ? node1  | not running | n/a   | n/a     | n/a                \n");
    free(text);
    PRINTED(text, service_view_table(&view, read, true, true, out));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "| Location | Prio. | repmgrd     | PID   | Paused? | Upstr. last \n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "| default  | 100   | running     | 17656 | no      | 2 sec(s) ago \n"));
    free(text);
    (void)json_object_set_new(status, "paused", json_true());
    read = decoded(status);
    cluster_view_make(read, &view);
    PRINTED(text, service_view_csv(&view, read, out));
    CU_ASSERT_STRING_EQUAL(text, "1,node1,primary,1,1,17641,1,100,-1,default\n"
                                 "2,node2,standby,1,1,17656,1,100,2,default\n"
                                 "3,node3,standby,0,0,-1,-1,100,-1,default\n");
    free(text);
    json_decref(status);
}

/* Node 3 is cut off from this node, and node 2 still reaches it. */
static void matrices(void)
{
    json_t *status = members("[" PRIMARY "," STANDBY("2", "7402") "," STANDBY("3", "7403") "]");
    json_t *list = json_object_get(status, "members");
    struct matrix matrix;
    char *text = NULL;

    (void)json_object_set_new(json_array_get(list, 0), "reaches", json_pack("[i,i]", 1, 2));
    (void)json_object_set_new(json_array_get(list, 1), "reaches", json_pack("[i,i,i]", 1, 2, 3));
    (void)json_object_set_new(json_array_get(list, 2), "reaches", json_pack("[i,i]", 2, 3));
    (void)json_object_set_new(json_array_get(list, 2), "reaches_from", json_integer(2));
    matrix_make(decoded(status), false, &matrix);
    CU_ASSERT(matrix.wrong);
    PRINTED(text, matrix_table(&matrix, 0, out));
    CU_ASSERT_STRING_EQUAL(text, " Name  | ID | 1 | 2 | 3\n"
                                 "-------+----+---+---+---\n"
                                 " node1 | 1  | * | * | x \n"
                                 " node2 | 2  | * | * | * \n"
                                 " node3 | 3  | ? | ? | ? \n");
    free(text);
    matrix_make(decoded(status), true, &matrix);
    PRINTED(text, matrix_csv(&matrix, 3, out));
    CU_ASSERT_STRING_EQUAL(text, "3,1,-1\n3,2,0\n3,3,0\n");
    free(text);
    json_decref(status);
}

static const struct unit_test tests[] = {
    { "table and CSV are repmgr's", literal },
    { "each state of a node is written as repmgr writes it", each_state },
    { "a lost primary is an issue of everyone below it", primary_gone },
    { "only registered nodes are shown", registered_only },
    { "service status prints repmgr's tables", services },
    { "a matrix shows which nodes reach each other", matrices },
};

const struct unit_suite suite_cli_cluster = UNIT_SUITE("cli_cluster", tests);
