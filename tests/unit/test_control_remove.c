/* test_control_remove.c - a removal that cannot end in time names the command that helps. */
#include "control_leads.h"

/* The members with these indexes report until the deadline of the removal of B. */
static void expect_late_removal(int fd, uint32_t reporting, const char *hint)
{
    hear_all();
    say(fd, "{\"command\":\"member_remove\",\"node_name\":\"2\"}\n");
    for (int i = 0; i < 10; i++) {
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        served_turn();
    }
    served_now_us += (REQUEST_LONG_MS + 1) * INT64_C(1000);
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (reporting >> i & 1)
            served.manager.peers[i].at_us = served_now_us;
    json_t *line = hear_answer(fd);
    CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(line, "hint")), hint));
    json_decref(line);
}

static void a_removal_that_waits_says_what_helps(void)
{
    open_leads();
    int fd = dial();

    served.manager.cluster.policy.durability = DURABILITY_STRICT;
    expect_late_removal(fd, 0, "rmctl standby promote");
    expect_late_removal(fd, 6, "the primary \"node1\"");
    expect_late_removal(fd, 3, "rmctl config set durability quorum");
    expect_late_removal(fd, 7, "continues by itself");
    close_leads(fd);
}

static void an_untrusted_witness_does_not_get_away(void)
{
    open_leads();
    int fd = dial();
    struct cluster *cluster = &served.manager.cluster;
    struct member *witness = &cluster->members[cluster_member(cluster, W) - cluster->members];

    witness->keys.untrusted = true;
    served.manager.node.node_id = served.settings.node_id = B;
    served.manager.node.raft_id = cluster_member(cluster, B)->raft_id;
    hear_all();
    say(fd, "{\"command\":\"member_remove\",\"node_name\":\"9\"}\n");
    for (int i = 0; i < 100 && !witness->being_removed; i++) {
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        served_turn();
    }
    CU_ASSERT(witness->being_removed);
    witness->being_removed = false; /* as if its JOIN had come first */
    witness->raft_id = ++cluster->raft_id_last;
    served_now_us += 2000000;
    served_turn();
    served_turn();
    CU_ASSERT(witness->being_removed);
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "a removal that waits says what helps", a_removal_that_waits_says_what_helps },
    { "an untrusted witness does not get away", an_untrusted_witness_does_not_get_away },
};
const struct unit_suite suite_control_remove = UNIT_SUITE("control_remove", tests);
