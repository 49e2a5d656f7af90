/*
 * test_cli_status.c - the output of rmctl status. It is read at three in the morning. The files in tests/golden/status
 * hold it exactly for a healthy, a fenced, a waiting and an unfounded cluster.
 */
#include "cli/show/status_nagios.h"
#include "cli/show/status_text.h"
#include "core/words/units.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/path.h"
#include "decoded.h"
#include "unit.h"

static char *rendered_with(json_t *status, bool verbose, bool colour)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    status_text(decoded(status), verbose, &(struct page){ .out = out, .colour = colour });
    CU_ASSERT_EQUAL(fclose(out), 0);
    return text;
}

static char *render_plain(json_t *status)
{
    return rendered_with(status, false, false);
}

static json_t *read_golden_status(const char *name)
{
    char path[256];
    json_error_t problem;

    (void)snprintf(path, sizeof path, "tests/golden/status/%s.json", name);
    json_t *status = json_load_file(path, 0, &problem);
    CU_ASSERT_PTR_NOT_NULL_FATAL(status);
    return status;
}

static void compare_with_golden(const char *name, const char *kind, int exit_status)
{
    char path[256];
    AUTO(buf) expected;
    struct err err;
    json_t *status = read_golden_status(name);
    char *text = rendered_with(status, kind[0] != 0, false);

    buf_init(&expected, 1u << 20);
    (void)snprintf(path, sizeof path, "tests/golden/status/%s%s.txt", name, kind);
    CU_ASSERT_EQUAL_FATAL(file_read(path, &expected, &err), 0);
    buf_put_u8(&expected, 0);
    CU_ASSERT_STRING_EQUAL(text, (char *)expected.bytes);
    if (strcmp(text, (char *)expected.bytes) != 0)
        printf("\n--- %s is not\n%s", path, text);
    CU_ASSERT_EQUAL(status_exit(decoded(status)), exit_status);
    free(text);
    json_decref(status);
}

static void golden_files(void)
{
    compare_with_golden("healthy", "", 0);
    compare_with_golden("healthy", "-verbose", 0);
    compare_with_golden("fenced", "", 25);
    compare_with_golden("waiting", "", 25);
    compare_with_golden("cut-off", "", 25);
    compare_with_golden("unfounded", "", 25);
}

/* Takes out each member of the object, and each of the objects below it, and prints what is left. */
static void without_each(json_t *status, json_t *part)
{
    const char *names[64];
    size_t count = 0;

    for (void *at = json_object_iter(part); at && count < ARRAY_LEN(names); at = json_object_iter_next(part, at))
        names[count++] = json_object_iter_key(at);
    for (size_t i = 0; i < count; i++) {
        char name[64];
        (void)text_copy(name, sizeof name, names[i]);
        json_t *value = json_incref(json_object_get(part, name));
        (void)json_object_set_new(part, name, json_null());
        free(rendered_with(status, true, true));
        (void)json_object_set_new(part, name, json_string("x"));
        free(rendered_with(status, true, true));
        (void)json_object_set(part, name, value);
        json_decref(value);
        if (json_is_object(json_object_get(part, name)))
            without_each(status, json_object_get(part, name));
        else if (json_is_object(json_array_get(json_object_get(part, name), 0)))
            without_each(status, json_array_get(json_object_get(part, name), 0));
    }
}

static void anything_missing(void)
{
    json_t *status = read_golden_status("fenced");
    json_t *nothing = json_object();

    without_each(status, status);
    free(rendered_with(nothing, true, true));
    CU_ASSERT_EQUAL(status_exit(decoded(nothing)), 25);
    json_decref(nothing);
    json_decref(status);
}

static void exit_status(void)
{
    json_t *status = read_golden_status("healthy");
    json_t *problems = json_object_get(json_array_get(json_object_get(status, "members"), 1), "problems");

    CU_ASSERT_EQUAL(status_exit(decoded(status)), 0);
    (void)json_array_append_new(problems, json_string("restart pending for max_connections"));
    CU_ASSERT_EQUAL(status_exit(decoded(status)), 25);
    char *text = render_plain(status);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nProblems:\n  node2: restart pending for max_connections\n"));
    free(text);
    (void)json_array_clear(problems);
    (void)json_object_set_new(json_array_get(json_object_get(status, "members"), 2), "reachable", json_false());
    CU_ASSERT_EQUAL(status_exit(decoded(status)), 25);
    json_decref(status);
}

static void expect_verdict(json_t *status, enum check_status nagios, int plain, const char *words)
{
    char line[1024] = "";
    FILE *out = fmemopen(line, sizeof line, "w");

    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    CU_ASSERT_EQUAL(status_nagios(decoded(status), NULL, out), nagios);
    CU_ASSERT_EQUAL(fclose(out), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(line, words));
    CU_ASSERT_EQUAL(status_exit(decoded(status)), plain);
    CU_ASSERT_EQUAL(status_exit_survivable(decoded(status)), nagios == CHECK_OK ? 0 : 25);
    CU_ASSERT_EQUAL(status_exit_before_reboot(decoded(status)), nagios == CHECK_OK ? 0 : 25);
}

static void a_reboot_may_cure_a_pending_restart(void)
{
    static const struct {
        const char *name, *change;
        int before_reboot;
    } rows[] = {
        { "restart_pending", "{}", 0 },
        { "library_broken", "{}", 25 },
        { "restart_pending", "{\"paused\":true}", 25 },
        { "restart_pending", "{\"problems\":[\"full\"]}", 25 },
        { "restart_pending", "{\"survivable\":{\"one_more_failure\":false}}", 25 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_t *status = read_golden_status("healthy");
        json_t *member = json_array_get(json_object_get(status, "members"), 1);
        (void)json_object_set_new(member, "problems", json_pack("[s]", "needs a restart"));
        (void)json_object_set_new(status, "named_problems",
                                  json_pack("[{s:s, s:O, s:s}]", "name", rows[i].name, "node_id",
                                            json_object_get(member, "node_id"), "text", "needs a restart"));
        CU_ASSERT_EQUAL(json_object_update_new(status, json_loads(rows[i].change, 0, NULL)), 0);
        CU_ASSERT_EQUAL(status_exit_before_reboot(decoded(status)), rows[i].before_reboot);
        CU_ASSERT_EQUAL(status_exit_survivable(decoded(status)), 25);
        json_decref(status);
    }
}

static void one_verdict(void)
{
    static const struct {
        const char *change;
        enum check_status nagios;
        int plain;
        const char *words;
    } rows[] = {
        { "{}", CHECK_OK, 0, "is survivable" },
        { "{\"paused\":true}", CHECK_WARNING, 0, "is paused" },
        { "{\"survivable\":{\"one_more_failure\":false}}", CHECK_WARNING, 0, "does not survive" },
        { "{\"survivable\":{\"one_more_failure\":false},\"problems\":[\"full\"]}", CHECK_WARNING, 25, "repair: full" },
        { "{\"operation\":{\"kind\":\"switchover\"}}", CHECK_WARNING, 25, "a switchover is in progress" },
        { "{\"members\":[{\"node_name\":\"db4\",\"reachable\":false}]}", CHECK_WARNING, 25, "db4 does not answer" },
        { "{\"writable\":false}", CHECK_CRITICAL, 25, "accepts no writes" },
        { "{\"writable\":null}", CHECK_CRITICAL, 25, "does not know" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_t *status = read_golden_status("healthy");
        CU_ASSERT_EQUAL(json_object_update_new(status, json_loads(rows[i].change, 0, NULL)), 0);
        expect_verdict(status, rows[i].nagios, rows[i].plain, rows[i].words);
        json_decref(status);
    }
}

static void a_broken_library_is_beside_the_verdict(void)
{
    for (size_t i = 0; i < 2; i++) {
        json_t *status = read_golden_status("healthy");
        json_t *member = json_array_get(json_object_get(status, "members"), i);
        const struct path lines =
            text_of("writes on node1.\nTriggers and functions can fail in new sessions on node%zu", i + 1);

        (void)json_object_set_new(member, "binaries", json_string("incompatible"));
        (void)json_object_set_new(member, "problems", json_pack("[s]", "needs a restart"));
        char *text = render_plain(status);
        CU_ASSERT_PTR_NOT_NULL(strstr(text, lines.text));
        expect_verdict(status, i == 0 ? CHECK_CRITICAL : CHECK_WARNING, 25, i == 0 ? "Triggers" : "needs a restart");
        free(text);
        json_decref(status);
    }
}

static void locations_and_drained_standbys(void)
{
    json_t *status = read_golden_status("healthy");
    json_t *standby = json_array_get(json_object_get(status, "members"), 1);

    (void)json_object_set_new(standby, "location", json_string("south"));
    (void)json_object_set_new(standby, "noloadbalance", json_true());
    char *text = render_plain(status);
    CU_ASSERT(strstr(text, "| Location\n") && strstr(text, "| south\n") && strstr(text, "| default\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nDrained: node2 (noloadbalance = on"));
    CU_ASSERT_EQUAL(status_exit(decoded(status)), 0);
    free(text);
    json_decref(status);
}

static void paused(void)
{
    json_t *status = read_golden_status("healthy");

    (void)json_object_set_new(status, "paused", json_true());
    (void)json_object_set_new(json_object_get(status, "lease"), "endless", json_true());
    char *text = rendered_with(status, true, false);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "FAILOVER IS PAUSED"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "node1's, valid, without end while paused"));
    free(text);
    json_decref(status);
}

static void primary_out_of_reach(void)
{
    json_t *status = read_golden_status("healthy");

    (void)json_object_set_new(status, "writable", json_null());
    char *text = rendered_with(status, false, false);
    CU_ASSERT_PTR_EQUAL(strstr(text, "This node accepts no writes, and cannot reach the other node,"), text);
    free(text);
    (void)json_object_set_new(json_object_get(status, "node"), "node_id", json_integer(2));
    text = rendered_with(status, false, false);
    CU_ASSERT_PTR_EQUAL(strstr(text, "This node cannot reach the primary, node1."), text);
    free(text);
    json_decref(status);
}

/* No line is longer than 80 columns for any text, unless it is a single long word. */
static void fits_the_terminal(void)
{
    static const char *const names[] = { "healthy", "fenced", "waiting", "unfounded", "cut-off" };

    for (size_t i = 0; i < 2 * ARRAY_LEN(names); i++) {
        json_t *status = read_golden_status(names[i / 2]);
        char *text = rendered_with(status, i % 2, false);
        for (const char *at = text; *at; at += strcspn(at, "\n") + 1)
            CU_ASSERT(strcspn(at, "\n") <= PAGE_COLUMNS);
        free(text);
        json_decref(status);
    }
}

/* Colour codes are there when asked for, and each is ended on its line. */
static void colours_end(void)
{
    json_t *status = read_golden_status("fenced");
    char *text = rendered_with(status, false, true);

    CU_ASSERT_PTR_NOT_NULL(
        strstr(text, "\033[1;31mTHE CLUSTER ACCEPTS NO WRITES: a failover is in progress.\033[0m\n"));
    free(text);
    text = render_plain(status);
    CU_ASSERT_PTR_NULL(strchr(text, '\033'));
    free(text);
    json_decref(status);
}

static void numbers(void)
{
    static const struct {
        int64_t ms;
        const char *text;
    } durations[] = {
        { 0, "0 ms" },          { 999, "999 ms" },          { 1000, "1.0 s" },        { 59999, "59.9 s" },
        { 60000, "1 min 0 s" }, { 3599999, "59 min 59 s" }, { 3600000, "1 h 0 min" }, { 90000000, "1 d 1 h" },
    };
    static const struct {
        int64_t bytes;
        const char *text;
    } sizes[] = {
        { 0, "0 B" },
        { 1023, "1023 B" },
        { 1024, "1.0 kB" },
        { 10240, "10 kB" },
        { 1572864, "1.5 MB" },
        { 1099511627776, "1.0 TB" },
        { 1125899906842624000, "1024000 TB" },
    };
    static const struct {
        uint64_t bytes;
        const char *text;
    } pretty[] = {
        { 10239, "10239 bytes" }, { 10240, "10 kB" },    { 10485247, "10239 kB" },
        { 10485248, "10 MB" },    { 30000000, "29 MB" }, { UINT64_C(1) << 62, "4194304 TB" },
    };
    char text[64];

    for (size_t i = 0; i < ARRAY_LEN(durations); i++) {
        (void)text_copy(text, sizeof text, duration_text(durations[i].ms).text);
        CU_ASSERT_STRING_EQUAL(text, durations[i].text);
    }
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        (void)text_copy(text, sizeof text, bytes_text(sizes[i].bytes).text);
        CU_ASSERT_STRING_EQUAL(text, sizes[i].text);
    }
    for (size_t i = 0; i < ARRAY_LEN(pretty); i++) {
        (void)text_copy(text, sizeof text, size_pretty(pretty[i].bytes).text);
        CU_ASSERT_STRING_EQUAL(text, pretty[i].text);
    }
}

/* The list is newest first. A new standby confirms commits soon, and the earlier rule holds until then. */
static void changing_requirement(void)
{
    json_t *status = read_golden_status("healthy");

    (void)json_object_set_new(status, "requirements",
                              json_pack("[{s:i,s:[i],s:b},{s:i,s:[],s:b}]", "k", 1, "members", 2, "in_effect", 0, "k",
                                        0, "members", "in_effect", 1));
    char *text = render_plain(status);
    const char *next = strstr(text, "Synchronous standbys: node2 (1 must confirm each commit; not yet active)\n");
    CU_ASSERT_PTR_NOT_NULL_FATAL(next);
    CU_ASSERT_PTR_NOT_NULL(strstr(next, "  previously: none (the primary alone confirms commits)\n"));
    free(text);
    json_decref(status);
}

static void colour_needs_a_terminal(void)
{
    FILE *terminal = fopen("/dev/ptmx", "r+e");
    FILE *file = tmpfile();

    CU_ASSERT_FATAL(terminal && file && setenv("TERM", "xterm", 1) == 0 && unsetenv("NO_COLOR") == 0);
    CU_ASSERT(page_wants_colour(terminal) && !page_wants_colour(file));
    CU_ASSERT(setenv("NO_COLOR", "1", 1) == 0 && !page_wants_colour(terminal));
    CU_ASSERT(fclose(terminal) == 0 && fclose(file) == 0);
}

/* It is a note, and no problem: a cluster in the middle of an upgrade is well. */
static void a_weakness_of_keys_is_shown(void)
{
    json_t *status = read_golden_status("healthy");

    (void)json_object_set_new(status, "keys", json_pack("{s:b, s:s}", "in_force", 0, "weakness", "db2 has none"));
    char *text = render_plain(status);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nKeys: db2 has none\n"));
    CU_ASSERT_EQUAL(status_exit(decoded(status)), 0);
    free(text);
    json_decref(status);
}

static bool table_has(const char *first, const char *second, const char *field, const char *cell)
{
    json_t *status = read_golden_status("healthy");
    json_t *members = json_object_get(status, "members");

    (void)json_object_set_new(json_array_get(members, 0), field, json_string(first));
    (void)json_object_set_new(json_array_get(members, 1), field, json_string(second));
    char *text = render_plain(status);
    const bool found = strstr(text, cell) != NULL;
    free(text);
    json_decref(status);
    return found;
}

static void long_names_keep_their_end(void)
{
    const char *pod = "orders-production-eu-central-raftmgr-0", *host = "db1.production.eu-central.example.com";

    CU_ASSERT(table_has(pod, "orders-production-eu-central-raftmgr-1", "node_name", "| orders-pro...l-raftmgr-0 |"));
    CU_ASSERT(table_has(host, "db2.production.eu-central.example.com", "node_name", "| db1.produc...example.com |"));
    CU_ASSERT(table_has("exactly-twenty-four-long", "db2", "node_name", "| exactly-twenty-four-long |"));
    /* These differ only in the part that would be left out. */
    CU_ASSERT(table_has(pod, "orders-production-us-central-raftmgr-0", "node_name",
                        "| orders-production-eu-central-raftmgr-0 |"));
    CU_ASSERT(table_has(pod, "north", "location", "| orders-pro...l-raftmgr-0\n"));
    CU_ASSERT(
        table_has("123456789\xc3\xbc-----------\xc3\xbc-123456789", "north", "location", "| 123456789...-123456789\n"));
}

static void the_verdict_names_a_missing_locale(void)
{
    json_t *status = read_golden_status("healthy");

    (void)json_object_set_new(json_object_get(status, "survivable"), "caveat", json_string("node2 lacks the locale"));
    char *text = render_plain(status);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "survivable, but node2 lacks the locale."));
    free(text);
    json_decref(status);
}

static void a_standby_streams_without_its_daemon(void)
{
    for (int attached = 0; attached < 2; attached++) {
        json_t *status = read_golden_status("healthy");
        json_t *standby = json_array_get(json_object_get(status, "members"), 1);
        (void)json_object_set_new(standby, "reachable", json_false());
        (void)json_object_set_new(standby, "streaming", json_false());
        (void)json_object_set_new(standby, "attached", attached ? json_string("streaming") : json_null());
        char *text = render_plain(status);
        CU_ASSERT_EQUAL(strstr(text, "DISCONNECTED") == NULL, attached);
        free(text);
        json_decref(status);
    }
}

static const struct unit_test tests[] = {
    { "a standby streams without its daemon", a_standby_streams_without_its_daemon },
    { "the verdict names a missing locale", the_verdict_names_a_missing_locale },
    { "long names keep their beginning and their end", long_names_keep_their_end },
    { "a broken library is reported beside the verdict", a_broken_library_is_beside_the_verdict },
    { "a weakness of the keys is shown", a_weakness_of_keys_is_shown },
    { "colour needs a terminal, and NO_COLOR forbids it", colour_needs_a_terminal },
    { "a healthy, a fenced, a waiting and an unfounded cluster, word for word", golden_files },
    { "missing fields and fields of another type do not stop the output", anything_missing },
    { "25 for a problem or a lost member of a cluster that writes", exit_status },
    { "only --before-reboot accepts a pending restart", a_reboot_may_cure_a_pending_restart },
    { "the exit codes and Nagios have one verdict", one_verdict },
    { "several locations and drained standbys are shown", locations_and_drained_standbys },
    { "a pause is shouted", paused },
    { "a node that does not reach the primary says so", primary_out_of_reach },
    { "a durability requirement that changes", changing_requirement },
    { "no line is longer than 80 columns", fits_the_terminal },
    { "colour is asked for, and ends with its line", colours_end },
    { "durations, sizes and tokens", numbers },
};

const struct unit_suite suite_cli_status = UNIT_SUITE("cli_status", tests);
