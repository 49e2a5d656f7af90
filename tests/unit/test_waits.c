/*
 * test_waits.c - each wait of the leader ends at its limit, an operator can replace a primary whose clients cannot
 * commit, and no standby is given up for a fault of the primary (G6.21 to G6.23).
 *
 * The witness W leads a cluster of A (primary), B and C.
 */
#include "core/leader/memory.h"
#include "core/operate/outage.h"
#include "core/operate/replace.h"
#include "core/operate/survivor.h"
#include "member/sight.h"
#include "status_world.h"

#define SECOND INT64_C(1000000)
#define STEP_US (SECOND / 4)
#define END 0x5000148

static struct world world;
static struct cluster *const cluster = &world.manager.cluster;
static struct leader_plan plan;
static struct sight sight;
static struct command command;
static int64_t now_us;
static int32_t first_heard; /* the nodes before this one do not report */

static struct report *report_of(int32_t node_id)
{
    return &world.manager.peers[cluster_member(cluster, node_id) - cluster->members].report;
}

/* All members report until the leader proposes a command of this kind. Returns whether it has. */
static bool proposes_within(int64_t duration_us, enum command_kind kind)
{
    for (int64_t end_us = now_us + duration_us; now_us < end_us;) {
        now_us += STEP_US;
        for (int32_t node = first_heard; node <= C; node++) {
            world.manager.peers[cluster_member(cluster, node) - cluster->members].at_us = now_us;
            report_of(node)->applied = cluster->version;
            report_of(node)->token = cluster->token;
            report_of(node)->release = release_this;
        }
        manager_link_leader(&world.manager, now_us);
        manager_plan_as_leader(&world.manager, now_us, &plan);
        sight = manager_sight(&world.manager, now_us);
        if (plan.command_count > 0 && plan.commands[0].kind == kind)
            return true;
    }
    return false;
}

static void begin(void)
{
    world_make(&world);
    cluster->format = FORMAT_NEWEST;
    cluster->members[cluster_member(cluster, C) - cluster->members].voter = false;
    now_us = WORLD_NOW_US;
    first_heard = A;
    CU_ASSERT_FALSE(proposes_within(SECOND, COMMAND_FENCE));
}

static void lose_streams(enum primary_doubt doubt)
{
    begin();
    report_of(A)->walsender_count = 0;
    report_of(A)->wait.doubt = doubt;
    report_of(B)->receiver_streaming = report_of(C)->receiver_streaming = false;
}

static void a_sound_primary_goes_on_alone_at_once(void)
{
    lose_streams(DOUBT_NONE);
    CU_ASSERT_TRUE(proposes_within(STEP_US, COMMAND_ADD));
    lose_streams(DOUBT_SENDING);
    report_of(B)->pg_state = report_of(C)->pg_state = PG_STOPPED;
    CU_ASSERT_TRUE(proposes_within(STEP_US, COMMAND_ADD));
    lose_streams(DOUBT_UNVISITED);
    report_of(B)->silence.answered = true;
    CU_ASSERT_TRUE(proposes_within(STEP_US, COMMAND_ADD));
}

static void a_primary_at_fault_keeps_its_standbys(void)
{
    lose_streams(DOUBT_WRITING);
    CU_ASSERT_FALSE(proposes_within(60 * SECOND, COMMAND_ADD));
    for (enum primary_doubt doubt = DOUBT_UNVISITED; doubt <= DOUBT_SENDING; doubt++) {
        lose_streams(doubt);
        CU_ASSERT_FALSE(proposes_within(19 * SECOND, COMMAND_ADD));
        CU_ASSERT(plan.wait.kind == WAIT_STANDBY_KEPT && plan.command_count == 0);
        CU_ASSERT_TRUE(proposes_within(2 * SECOND, COMMAND_FENCE));
        cluster->pause = PAUSE_ON;
        CU_ASSERT_TRUE(proposes_within(STEP_US, COMMAND_ADD));
    }
}

static void the_log_must_reach_the_primary(void)
{
    lose_streams(DOUBT_WRITING);
    CU_ASSERT_FALSE(proposes_within(SECOND, COMMAND_ADD));
    report_of(A)->wait.doubt = DOUBT_NONE;
    world.manager.lead.raft.leader = world.manager.lead.raft.changing = true;
    CU_ASSERT_TRUE(proposes_within(STEP_US, COMMAND_END));
    leader_observe_plan(&world.manager.lead, cluster, &plan, now_us);
    cluster->version++;
    manager_plan_as_leader(&world.manager, now_us, &plan);
    CU_ASSERT_EQUAL(plan.command_count, 0);
    CU_ASSERT_TRUE(proposes_within(STEP_US, COMMAND_ADD));
}

/* The primary's reports stop while it has a long lease. Returns for how long it is left alone. */
static int64_t congest_link(bool wal_arrives, int64_t known_left_us)
{
    begin();
    int64_t begun_us = now_us;
    report_of(A)->silence.grace_ms = 3600000;
    report_of(A)->lease_length_us = 5 * SECOND;
    report_of(A)->lease_left_us = known_left_us;
    report_of(B)->primary_seen_us = report_of(C)->primary_seen_us = -1;
    world.manager.lead.primary_seen_us = now_us;
    first_heard = B;
    while (!proposes_within(STEP_US, COMMAND_FENCE) && now_us - begun_us < 60 * SECOND)
        report_of(B)->end.at += wal_arrives ? 100 : 0;
    return now_us - begun_us;
}

static void a_primary_whose_wal_arrives_gets_stall_timeout(void)
{
    CU_ASSERT_EQUAL(congest_link(false, 5 * SECOND) / SECOND, 4);
    CU_ASSERT_EQUAL((congest_link(true, 5 * SECOND) + SECOND / 2) / SECOND, 20);
}

static void a_long_lease_counts_from_its_last_grant(void)
{
    CU_ASSERT_EQUAL(congest_link(false, SECOND), congest_link(false, 5 * SECOND));
}

static void stop_primary(void)
{
    report_of(A)->pg_state = PG_STOPPED;
    report_of(A)->pg_was_primary = true;
    report_of(A)->trouble = TROUBLE_DOWN;
}

static void starts_in_place_have_a_limit(void)
{
    begin();
    stop_primary();
    CU_ASSERT_FALSE(proposes_within(19 * SECOND, COMMAND_FENCE));
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_PRIMARY_STARTS);
    CU_ASSERT_TRUE(proposes_within(2 * SECOND, COMMAND_FENCE));
}

static enum replace_step step_for(int32_t node_id)
{
    (void)proposes_within(STEP_US, COMMAND_COUNT);
    return replace_next_step(&sight, &plan, cluster_member(cluster, node_id), &command);
}

static enum apply_result apply_step(void)
{
    command.raft_id = cluster_member(cluster, B)->raft_id;
    command.start_no = cluster_member(cluster, B)->start_no;
    return cluster_apply(cluster, &command, NULL);
}

static void only_a_primary_without_commits_is_replaced(void)
{
    begin();
    CU_ASSERT_EQUAL(step_for(B), REPLACE_NEEDLESS);
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NONE);
    report_of(A)->service.hindered = HINDERED(LOGIN);
    report_of(A)->wait.clients_commit = true;
    CU_ASSERT_EQUAL(step_for(B), REPLACE_NEEDLESS);
    (void)text_copy(report_of(A)->wait.name, NAME_SIZE, "no_login");
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).way, WAY_SWITCHOVER);
    report_of(A)->service.spared = HINDERED(LOGIN);
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).way, WAY_SWITCHOVER);
    report_of(A)->service.spared = 0;
    report_of(A)->walsender_count = 0;
    CU_ASSERT_EQUAL(step_for(B), REPLACE_PROPOSE);
    report_of(A)->walsender_count = 2;
    report_of(A)->wait.clients_commit = false;
    cluster->pause = PAUSE_ON;
    CU_ASSERT_EQUAL(step_for(B), REPLACE_PAUSED);
    CU_ASSERT_EQUAL(step_for(A), REPLACE_DONE);
    cluster->pause = PAUSE_OFF;
    CU_ASSERT_EQUAL(step_for(W), REPLACE_UNFIT);
    cluster->members[cluster_member(cluster, B) - cluster->members].replication.apply_delay_ms = 1000;
    CU_ASSERT_EQUAL(step_for(B), REPLACE_UNFIT);
    report_of(C)->pg_state = PG_ABSENT;
    CU_ASSERT_EQUAL(step_for(B), REPLACE_PROPOSE);
    CU_ASSERT_EQUAL(apply_step(), APPLY_OK);
    CU_ASSERT(cluster_fenced(cluster) && member_may_be_elected(cluster_member(cluster, B)) == VERDICT_READY);
    CU_ASSERT_NOT_EQUAL(apply_step(), APPLY_OK);
    CU_ASSERT_EQUAL(step_for(B), REPLACE_WAIT);
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_OLD_LEASE);
}

static void report_end(int32_t node_id, uint64_t end)
{
    struct report *report = report_of(node_id);

    report->end.at = end;
    report->fence = (struct fence_report){ .token = cluster->token,
                                           .stopped = node_id == A,
                                           .data = true,
                                           .directory = report->directory,
                                           .timeline = report->timeline,
                                           .end = { end } };
}

/* C has lost its data, so only A is sure to have every commit. The operator promotes B, which has less WAL. */
static void promote_lagging_standby(void)
{
    begin();
    stop_primary();
    report_of(C)->pg_state = PG_ABSENT;
    CU_ASSERT_FALSE(proposes_within(30 * SECOND, COMMAND_FENCE));
    const struct outage_wait outage = outage_find(&sight, &plan);
    CU_ASSERT(outage.needs_operator && outage.way == WAY_PROMOTE && outage.run_on == cluster_member(cluster, B));
    CU_ASSERT_EQUAL(step_for(B), REPLACE_PROPOSE);
    CU_ASSERT_EQUAL(apply_step(), APPLY_OK);
    report_end(A, END + 100);
    report_end(B, END);
    CU_ASSERT(step_for(B) == REPLACE_WAIT && plan.fetch.node_id == B && plan.fetch.from == A);
}

static void the_chosen_standby_copies_while_it_advances(void)
{
    promote_lagging_standby();
    for (uint64_t end = END; end < END + 100; end += 5) {
        report_end(B, end);
        CU_ASSERT(!proposes_within(5 * SECOND, COMMAND_ELECT) && plan.fetch.node_id == B);
    }
    report_end(B, END + 100);
    CU_ASSERT(proposes_within(STEP_US, COMMAND_ELECT) && plan.commands[0].elect.node_id == B);
}

static void nothing_is_lost_without_a_confirmation(void)
{
    for (int confirmed = 0; confirmed < 2; confirmed++) {
        promote_lagging_standby();
        CU_ASSERT_FALSE(proposes_within(11 * SECOND, COMMAND_ELECT));
        CU_ASSERT(step_for(B) == REPLACE_CONFIRM && command.override.position.at == END);
        if (confirmed)
            CU_ASSERT_EQUAL(apply_step(), APPLY_OK);
        CU_ASSERT_TRUE(proposes_within(confirmed ? STEP_US : 60 * SECOND, COMMAND_ELECT));
        CU_ASSERT_EQUAL(plan.commands[0].elect.node_id, confirmed ? B : A);
    }
}

/* This member hears only B, and knows no leader. */
static void a_broken_link_is_no_lost_majority(void)
{
    begin();
    memset(sight.peers, 0, sizeof sight.peers);
    sight.peers[cluster_member(cluster, B) - cluster->members].report = report_of(B);
    sight.leaderless_since_us = now_us - 10 * SECOND;
    report_of(B)->leads = false;
    report_of(B)->contact = (struct contact_report){ .count = 2, .rows = { { .node_id = A }, { .node_id = B } } };
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_LEADER_UNHEARD);
    CU_ASSERT_PTR_EQUAL(survivor_find_informed(&sight), cluster_member(cluster, A));
    report_of(B)->leaderless = true;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NO_MAJORITY);
    report_of(B)->leaderless = false;
    report_of(B)->contact.rows[0].silent = true;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NO_MAJORITY);
    report_of(B)->leads = true;
    CU_ASSERT_PTR_EQUAL(survivor_find_informed(&sight), cluster_member(cluster, B));
}

/* The Raft leader hears the primary, and this member does not. B and C are the synchronous standbys. */
static void strict_is_named_without_the_primarys_report(void)
{
    begin();
    struct raft_status follower = *sight.raft;
    follower.leader = false;
    follower.server_count = 0;
    sight.raft = &follower;
    sight.peers[cluster_member(cluster, A) - cluster->members].report = NULL;
    plan.wait.kind = WAIT_PRIMARY_UNREACHED;
    cluster->policy.durability = DURABILITY_STRICT;
    report_of(B)->receiver_streaming = false;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NONE);
    report_of(C)->receiver_streaming = false;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_STRICT);
    cluster->policy.durability = DURABILITY_QUORUM;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NONE);
    cluster->policy.durability = DURABILITY_STRICT;
    report_of(C)->pg_from_files = true;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NONE);
    report_of(C)->pg_from_files = false;
    report_of(C)->pg_state = PG_UNKNOWN; /* its daemon has just started */
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NONE);
    report_of(C)->pg_state = PG_STANDBY;
    report_of(C)->acting = ACT_RECEIVE;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NONE);
    sight.peers[cluster_member(cluster, C) - cluster->members].report = NULL;
    CU_ASSERT_EQUAL(outage_find(&sight, &plan).wait.kind, WAIT_NONE);
}

static void each_row_has_its_own_name_and_a_limit_in_words(void)
{
    char text[TEXT_SIZE];

    for (enum wait_kind kind = WAIT_NONE + 1; kind < WAIT_COUNT; kind++) {
        CU_ASSERT_EQUAL(wait_find(wait_row(kind)->name), kind);
        wait_describe_limit(kind, text, sizeof text);
        CU_ASSERT(text[0] != '\0');
    }
    CU_ASSERT_EQUAL(wait_find("of_a_later_release"), WAIT_NONE);
}

static void a_standby_that_fails_to_start_is_not_suggested(void)
{
    begin();
    report_of(B)->pg_state = report_of(C)->pg_state = PG_STOPPED;
    problems_add(&report_of(B)->problems, PROBLEM_START_FAILED, "no directory for the log");
    CU_ASSERT_PTR_EQUAL(replace_find_successor(&sight, &plan), cluster_member(cluster, C));
    problems_add(&report_of(C)->problems, PROBLEM_START_FAILED, "no directory for the log");
    CU_ASSERT_PTR_NULL(replace_find_successor(&sight, &plan));
    report_of(B)->pg_state = PG_STANDBY;
    CU_ASSERT_PTR_EQUAL(replace_find_successor(&sight, &plan), cluster_member(cluster, B));
}

static const struct unit_test tests[] = {
    { "a sound primary goes on alone at once", a_sound_primary_goes_on_alone_at_once },
    { "a primary at fault keeps its standbys", a_primary_at_fault_keeps_its_standbys },
    { "the log must reach the primary", the_log_must_reach_the_primary },
    { "a primary whose WAL arrives gets stall_timeout", a_primary_whose_wal_arrives_gets_stall_timeout },
    { "a long lease counts from its last grant", a_long_lease_counts_from_its_last_grant },
    { "strict is named without the primary's report", strict_is_named_without_the_primarys_report },
    { "starts in place have a limit", starts_in_place_have_a_limit },
    { "only a primary without commits is replaced", only_a_primary_without_commits_is_replaced },
    { "the chosen standby copies while it advances", the_chosen_standby_copies_while_it_advances },
    { "nothing is lost without a confirmation", nothing_is_lost_without_a_confirmation },
    { "a broken link is no lost majority", a_broken_link_is_no_lost_majority },
    { "each row has its own name, and a limit in words", each_row_has_its_own_name_and_a_limit_in_words },
    { "a standby that fails to start is not suggested", a_standby_that_fails_to_start_is_not_suggested },
};

const struct unit_suite suite_waits = UNIT_SUITE("waits", tests);
