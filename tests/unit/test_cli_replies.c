/*
 * test_cli_replies.c - rmctl's decoder of replies. A key that the daemon does not write would read as 0 or "" for ever,
 * so each key of replies.def is looked for in real replies.
 */
#include "cli/replies.h"

#include "control_leads.h"
#include "core/server/server_details.h"
#include "view/proxy_view.h"

static struct reply_key {
    const char *part;
    const char *name;
    bool written;
} keys[512];
static size_t key_count;

/* Notes that the decoder reads this key, and whether the reply has it. */
static void note(const char *part, const char *name, const json_t *value, bool fits)
{
    size_t i = 0;

    while (i < key_count && (strcmp(keys[i].part, part) != 0 || strcmp(keys[i].name, name) != 0))
        i++;
    CU_ASSERT_FATAL(i < ARRAY_LEN(keys));
    if (i == key_count)
        keys[key_count++] = (struct reply_key){ .part = part, .name = name };
    keys[i].written = keys[i].written || value;
    if (value && !json_is_null(value) && !fits) {
        printf("\n    %s.%s is of another type", part, name);
        CU_FAIL("the daemon writes another type");
    }
}

#define VALUE(key) json_object_get(json, #key)
#define PART(name)                                                                                                     \
    __attribute__((unused)) static void name##_note(const json_t *json)                                                \
    {                                                                                                                  \
        const char *part = #name;
#define TEXT(key) note(part, #key, VALUE(key), json_is_string(VALUE(key)));
#define NUMBER(key) note(part, #key, VALUE(key), json_is_integer(VALUE(key)));
#define FLAG(key) note(part, #key, VALUE(key), json_is_boolean(VALUE(key)));
#define LSN(key) TEXT(key)
#define HAS(key) note(part, #key, VALUE(key), true);
#define IS(name, key, word) TEXT(key)
#define TEXTS(key) note(part, #key, VALUE(key), json_is_array(VALUE(key)));
#define NUMBERS(key) TEXTS(key)
#define OBJECT(key, type)                                                                                              \
    note(part, #key, VALUE(key), json_is_object(VALUE(key)));                                                          \
    type##_note(VALUE(key));
#define OBJECTS(key, type)                                                                                             \
    TEXTS(key)                                                                                                         \
    for (size_t i = 0; i <= json_array_size(VALUE(key)); i++)                                                          \
        type##_note(json_array_get(VALUE(key), i));
#define END }
#include "cli/replies.def"

static void ask(const char *request, void (*look)(const json_t *result))
{
    int fd = dial();

    manager_link_leader(&served.manager, served_now_us);
    say(fd, request);
    json_t *line = hear_answer(fd);
    CU_ASSERT_PTR_NOT_NULL_FATAL(json_object_get(line, "result"));
    look(json_object_get(line, "result"));
    json_decref(line);
    (void)close(fd);
}

static const struct server_details *details_with_a_slot(void *ctx, bool with_size, int64_t now_us)
{
    static const struct server_details details = { .archive_mode = "off",
                                                   .slot_count = 1,
                                                   .slots = { { .name = "one" } } };

    (void)ctx;
    (void)with_size;
    (void)now_us;
    return &details;
}

static void facts_with_a_proxy(void *ctx, int64_t now_us, struct status_facts *ret_facts)
{
    static const struct proxy_guest proxies[PROXIES_MAX] = { { .report = { .instance = 1, .name = "app1" } } };
    static const struct backup_watch backups = { .asked = true, .tool = "Barman", .error = "down" };

    served_facts(ctx, now_us, ret_facts);
    ret_facts->proxies = proxies;
    ret_facts->backups = &backups;
}

static void the_daemon_writes_each_key(void)
{
    open_leads();
    struct cluster *cluster = &served.manager.cluster;
    served.settings.node_kind = NODE_DATA;
    served.pg_status.state = PG_PRIMARY;
    served.control.server_details = details_with_a_slot;
    served.control.facts = facts_with_a_proxy;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        served.manager.peers[i].report.wal =
            (struct wal_report){ .slot_count = 1, .slots = { { .name = "two", .logical = true } } };
    (void)text_copy(cluster->members[1].location, NAME_SIZE, "south");
    cluster->schedule = (struct schedule){ .count = 1, .jobs = { { .at_us = 1 } } };
    cluster->change = (struct change){ .at = 1, .phase = PHASE_CANCELED, .notes = "a note" };
    cluster->policy.start_alone = START_ALONE_YES; /* a problem with a next step */
    cluster->drills = (struct drills){ .ended_us = 1, .proved_us = 1, .took_us = 1000 };
    cluster->members[1].reinit = (struct reinit){ .at = 1, .step = REINIT_ORDERED };
    cluster->members[2].reinit = (struct reinit){ .at = 1, .step = REINIT_FAILED, .failure = "no room" };
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        served.manager.peers[i].report.copy =
            (struct copy_status){ .clones = true, .source = A, .progress = { COPY_WAITS_SOURCE, "copying", 1, 2, 3 } };
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        served.manager.peers[i].report.silence.record.replaced =
            (struct silent_primary){ .token = cluster->token, .node_id = B, .silent_ms = 2300 };
    ask("{\"command\":\"status\"}\n", status_note);
    ask("{\"command\":\"unschedule\",\"work\":\"switchover\",\"dry_run\":true}\n", schedule_reply_note);
    ask("{\"command\":\"node_status\"}\n", node_reply_note);
    ACCEPTED(cluster, agreed_fence(cluster));
    served.manager.outage = (struct outage){ .token = cluster->token };
    ask("{\"command\":\"why\"}\n", why_reply_note);
    cluster->operation.kind = OPERATION_FOLLOW;
    ask("{\"command\":\"status\"}\n", status_note);
    close_served();
    CU_ASSERT(key_count > 100);
    for (size_t i = 0; i < key_count; i++) {
        if (!keys[i].written)
            printf("\n    the daemon does not write %s.%s", keys[i].part, keys[i].name);
        CU_ASSERT(keys[i].written);
    }
}

static void read_text(const char *text, struct status *ret)
{
    json_t *json = json_loads(text, 0, NULL);

    CU_ASSERT_PTR_NOT_NULL_FATAL(json);
    status_read(json, ret);
    json_decref(json);
}

static void values_outlive_the_callers_json(void)
{
    AUTO(status) status = { 0 };

    read_text("{\"primary\":{\"node_id\":7},\"members\":[{\"node_id\":3},{\"node_id\":7,\"role\":\"primary\","
              "\"lsn\":\"1A/FF000028\",\"lag_ms\":0,\"reaches\":[3,7],\"problems\":[\"a\",\"b\"]}]}",
              &status);
    const struct status_member *primary = status_primary_member(&status);
    CU_ASSERT(primary->given && primary->is_primary && !primary->is_standby);
    CU_ASSERT_EQUAL(primary->lsn_value.at, UINT64_C(0x1AFF000028));
    CU_ASSERT(primary->has_lag_ms && !primary->has_lag_bytes);
    CU_ASSERT(reply_numbers_contain(&primary->reaches, 7) && !reply_numbers_contain(&primary->reaches, 0));
    CU_ASSERT_EQUAL_FATAL(primary->problems.count, 2);
    CU_ASSERT_STRING_EQUAL(primary->problems.at[1], "b");
}

static void what_is_missing_is_empty(void)
{
    AUTO(status) odd = { 0 };
    AUTO(status) none = { 0 };

    read_text("{\"state\":5,\"writable\":null,\"primary\":[],\"members\":{},\"problems\":[1],\"new\":{}}", &odd);
    CU_ASSERT(odd.given && !odd.state[0] && !odd.has_writable && !odd.primary.given && !odd.members.count);
    CU_ASSERT_STRING_EQUAL(odd.problems.at[0], "");
    status_read(NULL, &none);
    CU_ASSERT(!none.given && !status_own_member(&none)->given);
    CU_ASSERT_STRING_EQUAL(status_member_by_id(&none, 1)->problems.at[0], "");
}

static const struct unit_test tests[] = {
    { "the daemon writes each key that rmctl reads, with that type", the_daemon_writes_each_key },
    { "values are decoded, and stay valid without the caller's JSON", values_outlive_the_callers_json },
    { "what an older or newer daemon leaves out is empty", what_is_missing_is_empty },
};
const struct unit_suite suite_cli_replies = UNIT_SUITE("cli_replies", tests);
