/* test_contact.c - status counts a voter only if it stores the Raft log, and promises nothing while it is cut off. */
#include "status_world.h"
#include "view/overview.h"

#define SECOND_US INT64_C(1000000)

static struct world world;
static struct overview overview;
static unsigned appended;
static unsigned port_trials;

static void append_entry(void *ctx)
{
    (void)ctx;
    appended++;
    world.manager.lead.raft.last_index++;
}

static void try_port(void *ctx, const char *conninfo, int64_t timeout_us)
{
    (void)ctx;
    (void)timeout_us;
    CU_ASSERT_STRING_EQUAL(conninfo, cluster_member(&world.manager.cluster, A)->conninfo);
    port_trials++;
}

/* Lets time pass while the same reports keep arriving. storing: the members that store entries, as bits by index. */
static void pass(unsigned seconds, uint32_t storing)
{
    struct manager *manager = &world.manager;

    manager->ports.flush = append_entry;
    for (unsigned second = 0; second < seconds; second++) {
        world.facts.now_us += SECOND_US;
        for (uint32_t i = 0; i < manager->cluster.member_count; i++) {
            manager->peers[i].at_us += manager->peers[i].at_us != 0 ? SECOND_US : 0;
            if (storing >> i & 1)
                manager->lead.raft.servers[i].stored = manager->lead.raft.last_index;
        }
        manager_link_leader(manager, world.facts.now_us);
        assess(&manager->cluster, manager->lead.peers, &manager->leader_plan.members);
        manager_test_contacts(manager, world.facts.now_us);
    }
    overview_make(&world.facts, &overview);
}

static bool has(const struct notes *notes, const char *words)
{
    for (const char *text = NULL; (text = notes_next(notes, text));)
        if (strstr(text, words))
            return true;
    return false;
}

static bool names(uint32_t index, enum problem_name name)
{
    for (const char *text = NULL; (text = notes_next(&overview.members[index].problems, text));)
        if (notes_head(text).name == name)
            return true;
    return false;
}

static void lead(void)
{
    world.manager.lead.raft.leader = true;
    world.manager.lead.raft.last_index = 50;
    appended = 0;
}

static void an_idle_leader_tests_the_voters(void)
{
    world_make(&world);
    lead();
    pass(60, 0xF);
    CU_ASSERT(overview.survives_one_more && appended >= 9 && appended <= 12);
    pass(10, 0xB);
    CU_ASSERT(!overview.survives_one_more && strstr(overview.survives_why, "node3 does not store the Raft log"));
    CU_ASSERT(names(2, PROBLEM_RAFT_LOG_BEHIND) && !names(1, PROBLEM_RAFT_LOG_BEHIND));
    appended = 0;
    pass(60, 0xB);
    CU_ASSERT(!overview.survives_one_more && appended == 0);
    pass(1, 0xF);
    CU_ASSERT(overview.survives_one_more);
}

static void a_reboot_is_no_fault_of_a_disk(void)
{
    for (int announced = 0; announced <= 1; announced++) {
        world_make(&world);
        world.manager.cluster.policy.failure_timeout_ms = 60000;
        lead();
        pass(10, 0xF);
        struct report *report = world_hear(&world, C, 0);
        report->host_stops = announced;
        for (int second = 0; second < 20; second++) {
            world.manager.peers[2].at_us -= announced ? 0 : SECOND_US; /* its reports have ended */
            pass(1, 0xB);
            CU_ASSERT_FALSE(names(2, PROBLEM_RAFT_LOG_BEHIND));
        }
        CU_ASSERT_FALSE(overview.survives_one_more);
        world_hear(&world, C, 0)->start_no = ++world.manager.cluster.members[2].start_no;
        world.manager.peers[2].at_us = world.facts.now_us;
        pass(2, 0xB);
        CU_ASSERT_FALSE(names(2, PROBLEM_RAFT_LOG_BEHIND));
        pass(3, 0xB);
        CU_ASSERT(names(2, PROBLEM_RAFT_LOG_BEHIND));
    }
}

static void a_finding_outlasts_its_leader(void)
{
    world_make(&world);
    struct report *leader = world_hear(&world, B, 0);
    leader->leads = true;
    leader->contact = (struct contact_report){ .count = 1, .rows = { { .node_id = C, .unstored = true } } };
    pass(1, 0);
    CU_ASSERT(!overview.survives_one_more);
    (void)world_hear(&world, B, -SECOND_US);
    lead();
    pass(1, 0xB);
    CU_ASSERT(!overview.survives_one_more);
}

static void a_voter_that_applies_nothing_does_not_count(void)
{
    world_make(&world);
    world_hear(&world, C, 0)->applied--;
    pass(2, 0);
    CU_ASSERT(overview.survives_one_more);
    pass(3, 0);
    CU_ASSERT(!overview.survives_one_more && names(2, PROBLEM_RAFT_LOG_BEHIND));
}

static void a_broken_link_is_named(void)
{
    world_make(&world);
    (void)world_hear(&world, A, 9 * SECOND_US);
    world.manager.lead.raft.leader_id = cluster_member(&world.manager.cluster, A)->raft_id;
    pass(5, 0);
    CU_ASSERT(overview.writes == WRITES_NO && !names(3, PROBLEM_LINK_DOWN));
    world.manager.peers[1].report.contact = (struct contact_report){ .count = 1, .rows = { { .node_id = A } } };
    pass(5, 0);
    CU_ASSERT(overview.writes == WRITES_UNKNOWN && names(3, PROBLEM_LINK_DOWN) &&
              has(&overview.members[3].problems, "node1"));
}

static void an_old_observation_promises_nothing(void)
{
    world_make(&world);
    world_hear(&world, A, 0)->contact.held_up = true;
    pass(1, 0);
    CU_ASSERT(overview.writes == WRITES_UNKNOWN && !overview.survives_one_more &&
              names(0, PROBLEM_DAEMON_WAITS_FOR_DISK));
}

static void a_held_daemon_admits_that_it_is_behind(void)
{
    for (int held = 0; held <= 1; held++) {
        for (uint64_t ahead = 0; ahead <= 1; ahead++) {
            world_make(&world);
            world_hear(&world, A, 0)->pg_state = PG_STOPPED;
            world_hear(&world, B, 0)->applied = world.manager.cluster.version + ahead;
            world.manager.report.contact.held_up = held;
            CU_ASSERT_EQUAL(status_writes(&world.facts), held && ahead ? WRITES_UNKNOWN : WRITES_NO);
        }
    }
}

static void a_minority_promises_nothing(void)
{
    world_make(&world);
    CU_ASSERT_EQUAL(status_isolated_us(&world.facts), 0);
    (void)world_hear(&world, A, 30 * SECOND_US);
    (void)world_hear(&world, B, 23 * SECOND_US);
    world.manager.cluster.requirements[0].k = 2;
    pass(1, 0);
    CU_ASSERT_EQUAL(status_isolated_us(&world.facts), 23 * SECOND_US);
    CU_ASSERT(!outlook_lose(&world.manager.cluster, &world.manager.leader_plan.members, 0x3).keeps_commits);
    CU_ASSERT(overview.writes == WRITES_UNKNOWN && overview_next_primary(&overview, NULL) == 0);
}

static void no_rebuild_for_a_fault_of_the_primary(void)
{
    world_make(&world);
    world_hear(&world, C, 0)->receiver_streaming = false;
    world_hear(&world, A, 0)->service.hindered = HINDERED(STALL);
    pass(1, 0);
    CU_ASSERT(names(2, PROBLEM_UPSTREAM_DOWN) && !has(&overview.members[2].problems, "reinit"));
}

static void a_standby_that_hangs_does_not_count(void)
{
    world_make(&world);
    world_hear(&world, C, 0)->service.hindered = HINDERED(STALL);
    pass(1, 0);
    CU_ASSERT(!overview.survives_one_more);
}

static const char *problem_without(uint32_t lost)
{
    return outlook_lose(&world.manager.cluster, &world.manager.leader_plan.members, lost).problem;
}

static void strict_needs_a_standby_that_streams(void)
{
    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_STRICT;
    pass(5, 0);
    CU_ASSERT(!problem_without(0x2));
    world.manager.peers[0].report.walsender_count = 1; /* only node2 streams */
    pass(5, 0);
    CU_ASSERT(problem_without(0x2) && !problem_without(0x4));
}

static void the_primary_needs_its_own_majority(void)
{
    world_make(&world);
    pass(1, 0);
    CU_ASSERT(!problem_without(0x2));
    world.manager.leader_plan.members.members[0].misses = 0x4;
    CU_ASSERT(problem_without(0x2) && !problem_without(0x4));
}

static bool is_shut_out_after(enum port_state found, unsigned seconds)
{
    manager_tried_port(&world.manager, found, world.facts.now_us);
    pass(seconds, 0);
    return world.manager.report.service.shut_out;
}

static void a_witness_must_have_connected_before(void)
{
    world_make(&world);
    world.manager.ports.try_port = try_port;
    pass(1, 0);
    CU_ASSERT(!is_shut_out_after(PORT_BLOCKED, 299) && port_trials == 1);
    pass(1, 0);
    CU_ASSERT(!is_shut_out_after(PORT_BLOCKED, 300));
    CU_ASSERT(!is_shut_out_after(PORT_OPEN, 6));
    CU_ASSERT(!is_shut_out_after(PORT_BLOCKED, 1));
    CU_ASSERT(is_shut_out_after(PORT_BLOCKED, 1));
    CU_ASSERT(!is_shut_out_after(PORT_OPEN, 1));
}

static void the_estimate_has_the_round_trips(void)
{
    world_make(&world);
    pass(1, 0);
    int64_t crash_ms = overview.crash_failover_ms;
    int64_t host_ms = overview.host_failover_ms;
    world.manager.peers[0].report.contact =
        (struct contact_report){ .count = 3,
                                 .rows = { { .node_id = B, .round_trip_ms = 30 },
                                           { .node_id = C, .round_trip_ms = 30 },
                                           { .node_id = W, .round_trip_ms = 150 } } };
    pass(1, 0);
    CU_ASSERT_EQUAL(overview.crash_failover_ms, crash_ms + 120);
    CU_ASSERT_EQUAL(overview.host_failover_ms, host_ms + 600);
    world.manager.cluster.policy.primary_start_timeout_ms = 5000;
    pass(1, 0);
    CU_ASSERT_EQUAL(overview.crash_failover_ms,
                    crash_ms + 5120 + policy_stall_us(&world.manager.cluster.policy) / 1000);
    CU_ASSERT_EQUAL(overview.host_failover_ms, host_ms + 600);
}

static void an_unregistered_member_has_a_command(void)
{
    world_make(&world);
    pass(1, 0);
    CU_ASSERT(!has(&overview.notes, "register"));
    world.manager.cluster.members[2].registered = world.manager.cluster.members[3].registered = false;
    pass(1, 0);
    CU_ASSERT(has(&overview.notes, "on node3: rmctl standby register") && overview.members[2].problems.count == 0);
    CU_ASSERT(has(&overview.notes, "rmctl witness register"));
    /* The command would not help a node that is away, or one that is being removed. */
    (void)world_hear(&world, C, 60 * SECOND_US);
    world.manager.cluster.members[3].being_removed = true;
    pass(1, 0);
    CU_ASSERT(!has(&overview.notes, "register"));
}

static const struct unit_test tests[] = {
    { "an unregistered member has a command", an_unregistered_member_has_a_command },
    { "an idle leader tests the voters", an_idle_leader_tests_the_voters },
    { "a reboot is no fault of a disk", a_reboot_is_no_fault_of_a_disk },
    { "a finding outlasts its leader", a_finding_outlasts_its_leader },
    { "a voter that applies nothing does not count", a_voter_that_applies_nothing_does_not_count },
    { "a broken link is named", a_broken_link_is_named },
    { "an old observation promises nothing", an_old_observation_promises_nothing },
    { "a held daemon admits that it is behind", a_held_daemon_admits_that_it_is_behind },
    { "a minority promises nothing", a_minority_promises_nothing },
    { "no rebuild for a fault of the primary", no_rebuild_for_a_fault_of_the_primary },
    { "a standby that hangs does not count", a_standby_that_hangs_does_not_count },
    { "strict needs a standby that streams", strict_needs_a_standby_that_streams },
    { "the primary needs its own majority", the_primary_needs_its_own_majority },
    { "a witness must have connected before", a_witness_must_have_connected_before },
    { "the estimate has the round trips", the_estimate_has_the_round_trips },
};
const struct unit_suite suite_contact = UNIT_SUITE("contact", tests);
