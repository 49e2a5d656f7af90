/* test_control_keys.c - requests about invitations, against a cluster whose proposals are applied at once. */
#include "control_leads.h"

/* The clock of the Raft leader decides, and it may be behind this one. */
static void withdraws_whatever_the_time(void)
{
    open_leads();
    int fd = dial();
    struct admissions *admissions = &served.manager.cluster.admissions;

    served.manager.node.raft_id = cluster_member(&served.manager.cluster, A)->raft_id; /* a witness may not */
    served.manager.node.start_no = cluster_member(&served.manager.cluster, A)->start_no;
    served.manager.node.node_id = served.settings.node_id = A;
    served.settings.node_kind = NODE_DATA;
    admissions->permits[admissions->permit_count++] =
        (struct permit){ .pass.key = { { 1 } }, .until_us = clock_wall_us() - 1 };
    say(fd, "{\"command\":\"member_withdraw\",\"all\":true}\n");
    expect(fd, "");
    CU_ASSERT_EQUAL(admissions->permits[0].state, PERMIT_WITHDRAWN);
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "an invitation is withdrawn though this clock is past its end", withdraws_whatever_the_time },
};
const struct unit_suite suite_control_keys = UNIT_SUITE("control_keys", tests);
