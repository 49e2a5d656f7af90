/* test_control_register.c - when the registration of a further member ends. */
#include "control_leads.h"

/* Only A and the witness vote so far, and no report of B or C has reached the witness. */
static void it_waits_for_members_that_have_not_reported_yet(void)
{
    char byte;

    open_leads();
    int fd = dial();
    struct cluster *cluster = &served.manager.cluster;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        cluster->members[i].voter = cluster->members[i].node_id == A || cluster->members[i].node_id == W;
        if (!cluster->members[i].voter)
            served.manager.peers[i].at_us = 0;
    }
    say(fd, "{\"command\":\"witness_register\",\"force\":true}\n");
    for (int i = 0; i < 10; i++) {
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        served_turn();
    }
    while (recv(fd, &byte, 1, MSG_PEEK) > 0) {
        json_t *line = hear(fd);
        CU_ASSERT_PTR_NULL(json_object_get(line, "ok"));
        json_decref(line);
    }
    served_now_us += (int64_t)cluster->policy.failure_timeout_ms * 1000; /* they are away */
    hear_all();
    expect(fd, "");
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "it waits for the vote of a member that has not reported yet", it_waits_for_members_that_have_not_reported_yet },
};

const struct unit_suite suite_control_register = UNIT_SUITE("control_register", tests);
