/* test_control_change.c - what an upgrade and a restore refuse before the log is asked, and the code of a restore. */
#include "control_leads.h"

#define UPGRADE(more) "{\"command\":\"upgrade\",\"step\":\"open\",\"major\":99" more "}\n"
#define RESTORE(more) "{\"command\":\"restore\",\"step\":\"open\"," more "}\n"
#define STEP(kind, step, more) "{\"command\":\"" kind "\",\"step\":\"" step "\"" more "}\n"

static void refuses(int fd, const char *request, const char *words)
{
    uint32_t before = proposed;

    say(fd, request);
    json_t *line = hear_answer(fd);
    char *text = json_dumps(line, 0);
    if (!strstr(text, words))
        printf("\n    %s", text);
    CU_ASSERT(strstr(text, words) && !json_is_true(json_object_get(line, "ok")) && proposed == before);
    free(text);
    json_decref(line);
}

static int begin(void)
{
    open_leads();
    served.manager.cluster.format = FORMAT_NEWEST;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        served.manager.peers[i].report.version_number = 150018;
    return dial();
}

static void silence(int32_t node_id)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (served.manager.peers[i].report.node_id == node_id)
            served.manager.peers[i].at_us = 1;
}

static void an_upgrade_needs_each_node_or_the_word_to_do_without(void)
{
    int fd = begin();
    const struct cluster *cluster = &served.manager.cluster;

    refuses(fd, "{\"command\":\"upgrade\",\"step\":\"open\",\"major\":9}\n", "that version of PostgreSQL already");
    refuses(fd, UPGRADE(",\"without\":\"node1\""), "has to take part");
    refuses(fd, UPGRADE(",\"without\":\"node2,nobody\""), "there is no data node 'nobody'");
    refuses(fd, STEP("upgrade", "cancel", ""), "no upgrade is in progress");
    refuses(fd, STEP("upgrade", "later", ""), "step must be");
    silence(C);
    refuses(fd, UPGRADE(""), "does not answer");
    say(fd, UPGRADE(",\"without\":\"3\""));
    expect(fd, "");
    CU_ASSERT(cluster_member(cluster, B)->part.work == PART_ASKED &&
              cluster_member(cluster, C)->part.work == PART_NONE);
    refuses(fd, RESTORE("\"target\":\"latest\""), "the upgrade is still in progress");
    refuses(fd, STEP("upgrade", "commit", ""), "does not wait for --commit");
    refuses(fd, STEP("upgrade", "finish", ""), "is not committed");
    say(fd, STEP("upgrade", "cancel", ""));
    expect(fd, "");
    CU_ASSERT_EQUAL(cluster->change.phase, PHASE_CANCELED);
    close_leads(fd);
}

static void each_kind_of_target_is_told_apart(void)
{
    static const struct {
        const char *request;
        enum target_kind kind;
    } rows[] = {
        { RESTORE("\"target\":\"latest\""), TARGET_LATEST },
        { RESTORE("\"target\":\"1/A0\""), TARGET_LSN },
        { RESTORE("\"target\":\"2001-09-09 01:46:40.25+00\""), TARGET_TIME },
        { RESTORE("\"target\":\"2001-migration\""), TARGET_NAME },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        int fd = begin();
        const struct change_wish *wish = &served.manager.cluster.change.wish;
        refuses(fd, RESTORE("\"target\":\"2999-01-01 00:00Z\""), "has not come yet");
        refuses(fd, RESTORE("\"target\":\"2001-02-30 00:00Z\""), "there is no time");
        refuses(fd, RESTORE("\"target\":\"latest\",\"node_name\":\"2\",\"from_delayed\":true"),
                "not a delayed standby");
        say(fd, rows[i].request);
        expect(fd, "");
        CU_ASSERT_EQUAL(wish->target_kind, rows[i].kind);
        CU_ASSERT_EQUAL(wish->target_us, rows[i].kind == TARGET_TIME ? INT64_C(1000000000250000) : 0);
        CU_ASSERT_EQUAL(wish->target_lsn.at, rows[i].kind == TARGET_LSN ? UINT64_C(0x1000000A0) : 0);
        close_leads(fd);
    }
}

static void a_restore_is_committed_only_by_its_code(void)
{
    int fd = begin();
    struct cluster *cluster = &served.manager.cluster;
    char request[256];

    say(fd, RESTORE("\"target\":\"latest\""));
    expect(fd, "");
    struct command fetched = agreed_by(cluster, A, COMMAND_PART);
    fetched.part = (struct command_part){ .task = WORK_FETCH, .step = cluster->change.phase_at };
    ACCEPTED(cluster, fetched);
    say(fd, STEP("restore", "commit", ""));
    json_t *line = hear_answer(fd);
    const char *code = json_string_value(json_object_get(json_object_get(line, "result"), "confirm"));
    CU_ASSERT_PTR_NOT_NULL_FATAL(code);
    CU_ASSERT_EQUAL(cluster->change.phase, PHASE_HELD);
    (void)snprintf(request, sizeof request, STEP("restore", "commit", ",\"without\":\"3\",\"confirm\":\"%s\""), code);
    refuses(fd, request, "belongs to another restore");
    (void)snprintf(request, sizeof request, STEP("restore", "commit", ",\"confirm\":\"%s\""), code);
    say(fd, request);
    expect(fd, "");
    CU_ASSERT_EQUAL(cluster->change.phase, PHASE_MAKING);
    json_decref(line);
    close_leads(fd);
}

static void an_incomplete_copy_needs_its_own_option(void)
{
    int fd = begin();
    struct cluster *cluster = &served.manager.cluster;

    say(fd, RESTORE("\"target\":\"latest\""));
    expect(fd, "");
    struct command fetched = agreed_by(cluster, A, COMMAND_PART);
    fetched.part = (struct command_part){ .task = WORK_FETCH,
                                          .step = cluster->change.phase_at,
                                          .result.notes = CHANGE_INCOMPLETE "it lacks 3 MB\nanother note\n" };
    ACCEPTED(cluster, fetched);
    refuses(fd, STEP("restore", "commit", ""), "it lacks 3 MB");
    refuses(fd, STEP("restore", "commit", ",\"confirm\":\"any\""), "--accept-incomplete");
    say(fd, STEP("restore", "commit", ",\"accept_incomplete\":true"));
    json_t *line = hear_answer(fd);
    CU_ASSERT(json_is_string(json_object_get(json_object_get(line, "result"), "confirm")));
    json_decref(line);
    close_leads(fd);
}

static void a_drill_runs_on_a_standby_that_answers(void)
{
    int fd = begin();
    struct cluster *cluster = &served.manager.cluster;

    silence(B);
    say(fd, RESTORE("\"drill\":true"));
    expect(fd, "");
    CU_ASSERT(wish_is_drill(&cluster->change.wish) && cluster->change.maker == C);
    refuses(fd, RESTORE("\"drill\":true"), "a restore test is running");
    refuses(fd, STEP("restore", "commit", ""), "a restore test is running");
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "an incomplete copy needs its own option", an_incomplete_copy_needs_its_own_option },
    { "a drill runs on a standby that answers", a_drill_runs_on_a_standby_that_answers },
    { "an upgrade needs each node, or the word to do without", an_upgrade_needs_each_node_or_the_word_to_do_without },
    { "each kind of target is told apart", each_kind_of_target_is_told_apart },
    { "a restore is committed only by its code", a_restore_is_committed_only_by_its_code },
};
const struct unit_suite suite_control_change = UNIT_SUITE("control_change", tests);
