/* test_control_settle.c - what a command waits for after its request has been answered. */
#include "control_leads.h"
#include "core/assess/slot_outlook.h"

#define SETTLE                                                                                                         \
    "{\"command\":\"settle\",\"pending\":\"a vote to "                                                                 \
    "move\",\"keeps\":true,\"survivable\":true,\"problems\":9,\"timeout_ms\":1000}\n"

static void pass_time(void)
{
    served_now_us += 20000;
    leads_assess();
}

static bool answer_has(int fd, const char *request, const char *words)
{
    say(fd, request);
    json_t *line = hear_answer(fd);
    char *text = json_dumps(line, 0);
    const bool found = text && strstr(text, words);

    if (!found)
        printf("\n    %.300s\n", text);
    free(text);
    json_decref(line);
    return found;
}

static void a_missing_copy_of_a_slot_is_not_waited_for(void)
{
    open_leads();
    const int fd = dial();
    struct received_report *peers = served.manager.peers;

    served.before_turn = pass_time;
    peers[0].report.wal.listed = peers[1].report.wal.listed = true;
    peers[0].report.wal.slot_count = 1;
    peers[0].report.wal.slots[0] =
        (struct reported_slot){ .name = "sales", .logical = true, .failover = true, .consumed = true };
    peers[1].report.release = release_this;
    CU_ASSERT(answer_has(fd, "{\"command\":\"status\"}\n", "\"awaits_slot\": true"));
    CU_ASSERT(answer_has(fd, SETTLE, "\"waits_for\": null"));
    peers[1].at_us = peers[2].at_us = 1;
    CU_ASSERT(answer_has(fd, SETTLE, "one more failure to be survivable"));
    close_leads(fd);
}

static void the_slot_of_a_new_table_is_only_named(void)
{
    open_leads();
    const int fd = dial();
    struct received_report *peers = served.manager.peers;

    peers[0].report.wal.listed = peers[1].report.wal.listed = true;
    peers[0].report.wal.slot_count = 1;
    peers[0].report.wal.slots[0] = (struct reported_slot){
        .name = "pg_1_sync_2_3", .logical = true, .failover = true, .used = true, .consumed = true
    };
    peers[1].report.release = release_this;
    CU_ASSERT(answer_has(fd, "{\"command\":\"status\"}\n", "\"one_more_failure\": true"));
    CU_ASSERT(answer_has(fd, "{\"command\":\"status\"}\n", "pg_1_sync_2_3"));
    CU_ASSERT(slot_outlook_find_coming(&peers[0].report, &peers[1].report, true) != NULL);
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "a missing copy of a slot is not waited for", a_missing_copy_of_a_slot_is_not_waited_for },
    { "the slot of a new table is only named", the_slot_of_a_new_table_is_only_named },
};
const struct unit_suite suite_control_settle = UNIT_SUITE("control_settle", tests);
