/*
 * test_control_failover.c - an operator's overrides while a failover waits (G6). Each needs the confirmation code of
 * the situation that was shown, and must not contradict the members' reports.
 *
 * The daemon is the witness W of a cluster of A (primary), B and C whose commits waited for one of B and C. A is
 * fenced.
 */
#include "control_leads.h"

static struct received_report *received_from(int32_t node_id)
{
    return &served.manager.peers[cluster_member(&served.manager.cluster, node_id) - served.manager.cluster.members];
}

/* It has been silent for a minute. */
static void falls_silent(int32_t node_id)
{
    received_from(node_id)->at_us = served_now_us - 60000000;
    manager_link_leader(&served.manager, served_now_us);
}

static void has_reported(int32_t node_id, uint64_t end)
{
    struct received_report *peer = received_from(node_id);

    peer->at_us = served_now_us;
    peer->report.token = served.manager.cluster.token;
    peer->report.fence = (struct fence_report){ .token = served.manager.cluster.token,
                                                .data = true,
                                                .directory = peer->report.directory,
                                                .timeline = { AGREED_TIMELINE },
                                                .end = { end },
                                                .grants_over = true };
    manager_link_leader(&served.manager, served_now_us);
}

/* A has stopped and is gone, so there is no writer. B has reported less WAL than A and C were known to have. */
static int open_fenced(void)
{
    open_leads();
    agreed_do_fence(&served.manager.cluster);
    received_from(A)->report.fence = (struct fence_report){ .token = served.manager.cluster.token, .stopped = true };
    received_from(A)->report.pg_state = PG_STOPPED;
    falls_silent(C);
    has_reported(B, 0x5000100);
    return dial();
}

/* The last line of the answer. */
static json_t *answer(int fd, const char *format, const char *one, const char *two)
{
    char request[512];

    (void)snprintf(request, sizeof request, format, one, two);
    say(fd, request);
    json_t *line = hear(fd);
    while (json_object_get(line, "progress")) {
        json_decref(line);
        line = hear(fd);
    }
    return line;
}

/* Returns the confirmation code that answers this request. Nothing is proposed. */
static void ask_code(int fd, const char *command, const char *node, char code[NAME_SIZE])
{
    uint32_t before = proposed;
    json_t *line = answer(fd, "{\"command\":\"%s\",\"node_name\":\"%s\"}\n", command, node);
    const json_t *result = json_object_get(line, "result");

    CU_ASSERT_PTR_NOT_NULL_FATAL(result);
    (void)text_copy(code, NAME_SIZE, json_string_value(json_object_get(result, "confirm")));
    CU_ASSERT(code[0] != '\0' && !json_is_true(json_object_get(result, "committed")));
    if (strcmp(command, "host_off") != 0) {
        CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(result, "kept_lsn")), "0/5000100");
        const char *loss = json_string_value(json_object_get(result, "loss"));
        CU_ASSERT(strstr(loss, "72 bytes") && strstr(loss, "0/5000100 to 0/5000148"));
    }
    json_decref(line);
    CU_ASSERT_EQUAL(proposed, before);
}

static void say_code(int fd, const char *command, const char *node, const char *code, const char *expected)
{
    char request[256];

    (void)snprintf(request, sizeof request, "{\"command\":\"%s\",\"node_name\":\"%s\",\"confirm\":\"%s\"}\n", command,
                   node, code);
    say(fd, request);
    expect(fd, expected);
}

static void overrides_need_an_open_failover(void)
{
    int fd = open_fenced();

    agreed_four(&served.manager.cluster, 1); /* not fenced */
    received_from(A)->report = world_report(&served.manager.cluster, A);
    json_t *line = answer(fd, "{\"command\":\"%s\"}\n", "failover_status", "");
    CU_ASSERT(json_is_false(json_object_get(json_object_get(line, "result"), "open")));
    json_decref(line);
    say_code(fd, "accept_loss", "", "", "REFUSED");
    say_code(fd, "write_off", "node3", "", "REFUSED");
    say_code(fd, "host_off", "node1", "", "REFUSED");
    say_code(fd, "write_off", "", "", "USAGE");
    CU_ASSERT_EQUAL(proposed, 0);
    close_leads(fd);
}

static void a_loss_is_accepted_by_its_code(void)
{
    int fd = open_fenced();
    char code[NAME_SIZE], other[NAME_SIZE];

    ask_code(fd, "accept_loss", "", code);
    ask_code(fd, "write_off", "node3", other);
    CU_ASSERT_STRING_NOT_EQUAL(code, other);
    say_code(fd, "accept_loss", "", "00000000", "STALE");
    say_code(fd, "accept_loss", "", other, "STALE");
    /* B's position differs from the one that was shown. */
    has_reported(B, 0x5000108);
    say_code(fd, "accept_loss", "", code, "STALE");
    has_reported(B, 0x5000100);
    CU_ASSERT_EQUAL(proposed, 0);
    say_code(fd, "accept_loss", "", code, "");
    CU_ASSERT(proposed == 1 && served.manager.cluster.operation.overrides.accepted);
    CU_ASSERT_EQUAL(served.manager.cluster.operation.overrides.lsn.at, 0x5000100);
    const struct record *record =
        &served.manager.cluster.records[(served.manager.cluster.record_count - 1) % RECORDS_MAX];
    CU_ASSERT_STRING_EQUAL(record_name(record->kind), "raftmgr_accept_loss");
    CU_ASSERT(strstr(record->text, "kept up to 0/5000100 on node2") && strstr(record->text, "72 bytes"));
    say_code(fd, "accept_loss", "", code, "REFUSED");
    CU_ASSERT_EQUAL(proposed, 1);
    close_leads(fd);
}

static bool warns_of_restore(int fd, const char *command)
{
    char request[128];
    bool warned = false;
    json_t *line;

    (void)snprintf(request, sizeof request, "{\"command\":\"%s\",\"node_name\":\"node3\"}\n", command);
    say(fd, request);
    while (json_object_get(line = hear(fd), "progress")) {
        char *text = json_dumps(line, 0);
        warned = warned || strstr(text, "undoes the restore: the changes that it removed return");
        free(text);
        json_decref(line);
    }
    CU_ASSERT_PTR_NOT_NULL(json_object_get(json_object_get(line, "result"), "kept_lsn"));
    json_decref(line);
    return warned;
}

/* B has a volume from before a restore. Its WAL ends below the base, so it ranks, although it may have forked. */
static void data_from_before_a_restore_is_named(void)
{
    int fd = open_fenced();
    struct generation *generation = &served.manager.cluster.generation;

    CU_ASSERT_FALSE(warns_of_restore(fd, "accept_loss"));
    *generation = (struct generation){ .no = 1,
                                       .wish.kind = CHANGE_RESTORE,
                                       .made.base = { { AGREED_TIMELINE }, { 0x6000000 } },
                                       .timeline_before = { AGREED_TIMELINE } };
    CU_ASSERT_TRUE(warns_of_restore(fd, "accept_loss"));
    CU_ASSERT_TRUE(warns_of_restore(fd, "write_off"));
    CU_ASSERT_TRUE(warns_of_restore(fd, "failover_status"));
    generation->made.base.lsn.at = 0x5000100; /* the restore has ended exactly at B's end of WAL */
    CU_ASSERT_FALSE(warns_of_restore(fd, "accept_loss"));
    generation->made.base.lsn.at = 0x4000000;
    generation->made.base.timeline.no = --generation->timeline_before.no; /* B was cloned after the restore */
    CU_ASSERT_FALSE(warns_of_restore(fd, "accept_loss"));
    close_leads(fd);
}

static void only_a_missing_member_is_written_off(void)
{
    int fd = open_fenced();
    char code[NAME_SIZE];

    say_code(fd, "write_off", "node2", "", "REFUSED"); /* has reported */
    say_code(fd, "write_off", "node9", "", "REFUSED"); /* a witness */
    say_code(fd, "write_off", "node7", "", "NOT_FOUND");
    ask_code(fd, "write_off", "node3", code);
    say_code(fd, "write_off", "node1", code, "REFUSED"); /* no requirement asks for it */
    say_code(fd, "write_off", "3", code, "");
    CU_ASSERT(proposed == 1 && cluster_member(&served.manager.cluster, C)->written_off);
    CU_ASSERT(!requirement_names(cluster_requirement(&served.manager.cluster), agreed_directory(C)));
    close_leads(fd);
}

/* A loss cannot be accepted before its size is known. */
static void a_loss_needs_a_stop_and_a_report(void)
{
    int fd = open_fenced();

    received_from(A)->report.fence.stopped = false;
    falls_silent(A);
    say_code(fd, "accept_loss", "", "", "REFUSED");
    say_code(fd, "write_off", "node3", "", "REFUSED");
    close_leads(fd);
    fd = open_fenced();
    received_from(B)->report.fence.data = false;
    manager_link_leader(&served.manager, served_now_us);
    say_code(fd, "accept_loss", "", "", "REFUSED"); /* no standby has reported */
    has_reported(B, 0x5000100);
    has_reported(C, 0x5000100);
    say_code(fd, "accept_loss", "", "", "REFUSED"); /* nothing is missing */
    CU_ASSERT_EQUAL(proposed, 0);
    close_leads(fd);
}

static void a_host_is_off_while_its_daemon_is_silent(void)
{
    int fd = open_fenced();
    char code[NAME_SIZE];

    say_code(fd, "host_off", "node1", "", "REFUSED"); /* its daemon answers */
    falls_silent(A);
    served.manager.cluster.pause = PAUSE_ENDING;
    say_code(fd, "host_off", "node2", "", "REFUSED");
    ask_code(fd, "host_off", "node1", code);
    say_code(fd, "host_off", "node1", "00000000", "STALE");
    served.manager.cluster.members[0].start_no++; /* its daemon has restarted */
    say_code(fd, "host_off", "node1", code, "STALE");
    served.manager.cluster.members[0].start_no--;
    say_code(fd, "host_off", "node1", code, "");
    CU_ASSERT(proposed == 1 && served.manager.cluster.operation.overrides.host_off);
    say_code(fd, "host_off", "node1", code, "REFUSED");
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "overrides need an open failover", overrides_need_an_open_failover },
    { "a loss is accepted by the confirmation code that was given for it", a_loss_is_accepted_by_its_code },
    { "data from before a restore is named before it is kept", data_from_before_a_restore_is_named },
    { "only a missing member can be written off", only_a_missing_member_is_written_off },
    { "a loss is accepted only after the old primary stopped and a standby reported",
      a_loss_needs_a_stop_and_a_report },
    { "a host counts as off only while its daemon is silent", a_host_is_off_while_its_daemon_is_silent },
};
const struct unit_suite suite_control_failover = UNIT_SUITE("control_failover", tests);
