/* test_admit.c - which daemon may connect, which one is told to give up, and which node may join. */
#include "core/joining/admit.h"

#include "agreed_steps.h"
#include "core/epoch.h"
#include "unit.h"

#define NOW INT64_C(100000000)

static struct cluster cluster;

static void of_two_epochs_one_gives_way(void)
{
    const uint32_t first = epoch_next(0, 5);
    const uint32_t second = epoch_next(0, 9);
    const struct raft_status raft = { 0 };
    const struct {
        struct admit_party self, caller;
        uint32_t applied; /* the epoch of the state */
        struct admit_answer answer;
    } rows[] = {
        { { 7, first, 1 }, { 7, first, 2 }, first, { ADMIT_WELCOME, false, false } },
        { { 0, 0, 0 }, { 7, 0, 2 }, 0, { ADMIT_NO_CLUSTER, false, false } },
        { { 7, first, 1 }, { 8, 0, 2 }, first, { ADMIT_OTHER_CLUSTER, false, false } },
        { { 7, first, 1 }, { 7, 0, 2 }, first, { ADMIT_EPOCH_BEHIND, true, false } },
        { { 7, first, 1 }, { 7, 0, 2 }, 0, { ADMIT_EPOCH_BEHIND, false, false } }, /* it has not begun yet */
        { { 7, second, 1 }, { 7, first, 2 }, second, { ADMIT_EPOCH_BEHIND, true, false } },
        { { 7, first, 2 }, { 7, second, 1 }, first, { ADMIT_EPOCH_AHEAD, false, false } },
    };

    agreed_four(&cluster, 1);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct admit_call call = { .self = rows[i].self, .caller = rows[i].caller };
        cluster.epoch = rows[i].applied;
        struct admit_answer answer = admit_peer(&cluster, &raft, true, &call);
        CU_ASSERT_EQUAL(answer.verdict, rows[i].answer.verdict);
        CU_ASSERT_EQUAL(answer.expelled, rows[i].answer.expelled);
    }
}

static void an_unknown_member_sends_messages_before_it_may_stream(void)
{
    const struct raft_status raft = { 0 };
    struct admit_call call = { .self = { 7, 0, 1 }, .caller = { 7, 0, 99 } };

    agreed_four(&cluster, 1);
    CU_ASSERT_EQUAL(admit_peer(&cluster, &raft, true, &call).verdict, ADMIT_WELCOME);
    call.stream = true;
    CU_ASSERT_EQUAL(admit_peer(&cluster, &raft, true, &call).verdict, ADMIT_NOT_KNOWN_YET);
    CU_ASSERT_EQUAL(admit_peer(&cluster, &raft, false, &call).verdict, ADMIT_WELCOME);
}

static void a_node_id_and_an_address_have_one_owner(void)
{
    static const struct peer_report silent[MEMBERS_MAX];
    static struct assessment members;
    static struct command_join wanted = { .node_id = B, .profile = { .address = "one:7654" } };
    const struct admit_asker one = { 5, FORMAT_NEWEST };
    const struct admit_asker twin = { 6, FORMAT_NEWEST };
    struct admit_desk desk = { .cluster = &cluster, .members = &members };

    agreed_four(&cluster, 1);
    assess(&cluster, silent, &members);
    desk.holds[2] = (struct admit_hold){ .node_id = B, .asker = 5, .waits = true, .until_us = NOW + 1 };
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, one, NOW).verdict, JOINING_UNDER_WAY);
    desk.holds[2].waits = false;
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, one, NOW).hold, 2);
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, twin, NOW).verdict, JOINING_TWIN);
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, twin, NOW + 1).verdict, JOINING_GRANTED);
    desk.servers[desk.server_count++] = (struct admit_server){ cluster_member(&cluster, B)->raft_id, "one:7654" };
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, one, NOW).verdict, JOINING_GRANTED);
    desk.servers[0].raft_id = cluster_member(&cluster, C)->raft_id;
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, one, NOW).other, C);
    wanted.force = true;
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, one, NOW).verdict, JOINING_UNSETTLED);
    for (int32_t i = 0; i < APPLICANTS_MAX; i++)
        desk.holds[i] = (struct admit_hold){ .node_id = 100 + i, .waits = true };
    CU_ASSERT_EQUAL(admit_join(&desk, &wanted, one, NOW).verdict, JOINING_CROWDED);
}

static void a_second_daemon_is_known_while_the_first_reports(void)
{
    static struct report report;
    const struct {
        uint64_t starts_later;
        int64_t age_us;
        bool hello, leaving, second;
    } rows[] = {
        { 1, 0, true, false, true },    /* another start calls */
        { 0, 0, true, false, false },   /* the agreed daemon itself calls */
        { 1, NOW, true, false, false }, /* it has fallen silent, */
        { 1, 0, true, true, false },    /* or is ending, */
        { 1, 0, false, false, false },  /* or is not agreed yet */
    };

    agreed_four(&cluster, 1);
    const struct member *member = cluster_member(&cluster, B);
    report = (struct report){ .node_id = B, .raft_id = member->raft_id, .start_no = member->start_no };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct peer_report heard = { .report = &report, .age_us = rows[i].age_us };
        report.hello = rows[i].hello;
        report.leaving = rows[i].leaving;
        CU_ASSERT_EQUAL(
            admit_is_second_daemon(&cluster, member, &heard, member->start_no + rows[i].starts_later, member->address),
            rows[i].second);
    }
    CU_ASSERT_FALSE(admit_is_second_daemon(&cluster, member, &(struct peer_report){ 0 }, member->start_no + 1, ""));
    report.hello = true;
    CU_ASSERT(admit_is_second_daemon(&cluster, member, &(struct peer_report){ .report = &report }, member->start_no,
                                     "copy:7654"));
}

static void a_copy_stays_one_while_the_member_is_away(void)
{
    const int64_t second_us = 1000000;
    const int64_t begun_us = 100 * second_us;
    struct admit_copy copy = { 0 };
    struct admit_copy moved = { 0 };

    for (int64_t at_us = begun_us; at_us <= begun_us + 3 * second_us; at_us += second_us) {
        CU_ASSERT(admit_observe_copy(&copy, true, at_us, at_us));
        CU_ASSERT(admit_observe_copy(&moved, true, begun_us + 1, at_us)); /* only one report has come late */
    }
    CU_ASSERT_FALSE(admit_observe_copy(&moved, false, begun_us + 1, begun_us + 4 * second_us));
    for (int64_t at_us = begun_us + 4 * second_us; at_us <= 2 * begun_us; at_us += second_us)
        CU_ASSERT(admit_observe_copy(&copy, false, begun_us, at_us));
    CU_ASSERT_FALSE(admit_observe_copy(&copy, false, begun_us, 2 * begun_us + ADMIT_COPY_GONE_US));
}

static const struct unit_test tests[] = {
    { "a copy stays one while the member is away", a_copy_stays_one_while_the_member_is_away },
    { "of two epochs one gives way", of_two_epochs_one_gives_way },
    { "an unknown member sends messages before it may stream", an_unknown_member_sends_messages_before_it_may_stream },
    { "a node id and an address have one owner", a_node_id_and_an_address_have_one_owner },
    { "a second daemon is known while the first reports", a_second_daemon_is_known_while_the_first_reports },
};
const struct unit_suite suite_admit = UNIT_SUITE("admit", tests);
