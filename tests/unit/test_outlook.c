/*
 * test_outlook.c - what the loss of hosts would mean, as `rmctl status` and `rmctl why` say it.
 */
#include "core/assess/outlook.h"
#include "status_world.h"
#include "view/overview.h"

static struct world world;

static bool survives(char *why)
{
    world_link(&world);
    return outlook_survives_one_more(&world.manager.cluster, &world.manager.leader_plan.members, why);
}

static void counts_what_is_only_proposed(void)
{
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    struct underway *underway = &world_hear(&world, C, 0)->underway;
    *underway = (struct underway){ .adding = true,
                                   .requirement = { .k = 1, .count = 1, .directories = { agreed_directory(B) } } };
    world_link(&world);
    CU_ASSERT(survives(why));
    underway->requirement = (struct requirement){ .k = 0 };
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(
        why, "if node1 fails, the failover may wait, because a change of the synchronous standbys is under way");

    /* A voter that is gone has left the members table, but not the Raft group. */
    *underway = (struct underway){ .voter_count = 4, .voters = { 77 } };
    for (uint32_t i = 0; i < 3; i++)
        underway->voters[i + 1] = world.manager.cluster.members[i].raft_id;
    CU_ASSERT(!survives(why) && strstr(why, "no majority is left, because a vote is moving"));
}

static void counts_majority_and_data(void)
{
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    CU_ASSERT(survives(why));
    CU_ASSERT_STRING_EQUAL(why, "");

    /* C away: A, B and W are three of four; one less is no majority. */
    (void)world_hear(&world, C, 9000000);
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "node3 is unreachable; if node1 or node2 or node9 fails, no majority is left");

    /* k of {B, C} is 1: without C's data B alone does not meet the requirement. */
    world_make(&world);
    world_hear(&world, C, 0)->following = false;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node1 fails, no standby is sure to have every acknowledged commit");

    /* No standby with the data may lead. */
    world_make(&world);
    world.manager.cluster.members[1].priority = 0;
    world.manager.cluster.members[2].manual = true;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node1 fails, no other node may become primary");

    world_make(&world);
    world.manager.cluster.pause = PAUSE_ON;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "failover is paused");
}

/* A failover might wait for a person: status warns before anything fails. */
static void obstacles_count(void)
{
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    problems_add(&world_hear(&world, C, 0)->problems, PROBLEM_CONFIG_ERROR, "an error in postgresql.conf");
    CU_ASSERT(survives(why));
    problems_add(&world_hear(&world, B, 0)->problems, PROBLEM_CONFIG_ERROR, "an error in postgresql.conf");
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node1 fails, the next primary has a problem that may prevent its promotion");

    /* C has more WAL and may not become primary: B copies it first, and the same problem counts. */
    world.manager.cluster.members[2].priority = 0;
    world_hear(&world, C, 0)->end.at += 1000;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node1 fails, the next primary has a problem that may prevent its promotion");
}

/* A standby without disk space can neither disconnect from the primary nor be promoted. */
static void a_standby_without_space_cannot_take_over(void)
{
    static struct overview overview;
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    world.manager.cluster.requirements[0] = REQUIREMENT(1, C);
    world_hear(&world, B, 0)->trouble = TROUBLE_NO_SPACE;
    CU_ASSERT(survives(why)); /* C is enough */
    overview_make(&world.facts, &overview);
    CU_ASSERT_EQUAL(overview_next_primary(&overview, NULL), C);
    world_hear(&world, C, 0)->trouble = TROUBLE_NO_SPACE;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "node2, node3 have no disk space left; if node1 fails, no standby is sure to have "
                                "every acknowledged commit");
}

static void strict_commits_wait(void)
{
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_STRICT;
    CU_ASSERT(survives(why));
    world.manager.cluster.requirements[0].k = 2;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node1 or node2 or node3 fails, commits wait, because durability is strict");

    /* After an election C would have to follow B. */
    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_STRICT;
    problems_add(&world_hear(&world, C, 0)->problems, PROBLEM_REPLAY_PAUSED, "replay is paused");
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node1 fails, commits wait, because durability is strict");
    struct report *c = world_hear(&world, C, 0);
    c->end.at++; /* C would win now, but B may have received more in the next moment */
    problems_add(&c->problems, PROBLEM_REPLAY_PAUSED, "replay is paused");
    CU_ASSERT(!survives(why));
    struct problems *problems = &world_hear(&world, C, 0)->problems;
    problems_add(problems, PROBLEM_COULD_NOT_FOLLOW, "could not stream from node2");
    problems->list[0].node_id = C;
    CU_ASSERT(survives(why));
    problems->list[0].node_id = B;
    CU_ASSERT(!survives(why));
}

/* Commits wait for standbys at other locations than the primary's. B and C are at one location. */
static void strict_commits_wait_for_another_location(void)
{
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_STRICT;
    world.manager.cluster.policy.synchronous_locations = SYNCHRONOUS_OTHER;
    CU_ASSERT(survives(why)); /* there is one location only */
    (void)text_copy(world.manager.cluster.members[0].location, NAME_SIZE, "elsewhere");
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node1 fails, commits wait, because durability is strict");
    (void)text_copy(world.manager.cluster.members[1].location, NAME_SIZE, "elsewhere");
    CU_ASSERT(!survives(why)); /* B is about to leave the set */
    CU_ASSERT_STRING_EQUAL(why, "if node3 fails, commits wait, because durability is strict");
    (void)text_copy(world.manager.cluster.members[1].location, NAME_SIZE, "third");
    CU_ASSERT(survives(why));
}

/* C streams from B. The answer is the same before and after C has left the synchronous set. */
static void strict_counts_a_cascaded_standby(void)
{
    struct cluster *cluster = &world.manager.cluster;
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    cluster->policy.durability = DURABILITY_STRICT;
    cluster->members[2].replication.upstream = B;
    CU_ASSERT(survives(why));
    cluster->requirements[0].count = 1;
    cluster->requirements[0].directories[0] = cluster->members[1].directory;
    world_hear(&world, C, 0)->upstream = B;
    CU_ASSERT(survives(why));

    world_hear(&world, C, 0)->receiver_streaming = false;
    CU_ASSERT(!survives(why));
    struct problems *problems = &world_hear(&world, C, 0)->problems;
    problems_add(problems, PROBLEM_COULD_NOT_FOLLOW, "could not stream from node1");
    problems->list[0].node_id = A;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(why, "if node2 fails, commits wait, because durability is strict");
}

/* A and B are at one location. Commits wait for C, which is elsewhere. The two forecasts name the same node. */
static void the_next_primary_is_at_the_location(void)
{
    const struct cluster *cluster = &world.manager.cluster;
    static const struct {
        uint64_t ahead; /* C's WAL, by a report of the same second */
        int32_t next;
    } cases[] = { { 0, B }, { 5000, B }, { 100u << 20, C } };
    static struct overview overview;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        world_make(&world);
        (void)text_copy(world.manager.cluster.members[2].location, NAME_SIZE, "elsewhere");
        world.manager.cluster.requirements[0].count = 1;
        world.manager.cluster.requirements[0].directories[0] = cluster->members[2].directory;
        world_hear(&world, C, 0)->end.at += cases[i].ahead;
        world_link(&world);
        overview_make(&world.facts, &overview);
        CU_ASSERT_EQUAL(overview_next_primary(&overview, NULL), cases[i].next);
        CU_ASSERT_EQUAL(outlook_lose(cluster, &world.manager.leader_plan.members, 1).winner, cases[i].next);
    }
}

/* The lag limit needs the primary's position, and only a session shows it. */
static void a_primary_without_sessions_counts(void)
{
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_ASYNC;
    world.manager.cluster.requirements[0] = (struct requirement){ 0 };
    world_hear(&world, B, 0)->reported_lsn.known = world_hear(&world, C, 0)->reported_lsn.known = true;
    CU_ASSERT(!survives(why)); /* the witness has just restarted */
    world.manager.reported_lsn.known = world.manager.report.reported_lsn.known = true;
    CU_ASSERT(survives(why));
    world_hear(&world, A, 0)->pg_from_files = true;
    CU_ASSERT(!survives(why));
    CU_ASSERT_STRING_EQUAL(
        why, "if node1 fails, no standby is promoted, because the primary's last WAL position is unknown");
}

#define MB (UINT64_C(1) << 20)

static void make_async(void)
{
    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_ASYNC;
    world.manager.cluster.policy.maximum_lag_on_failover_bytes = MB;
    world.manager.cluster.requirements[0] = (struct requirement){ 0 };
    world_hear(&world, B, 0)->reported_lsn.known = world_hear(&world, C, 0)->reported_lsn.known = true;
    world.manager.reported_lsn.known = world.manager.report.reported_lsn.known = true;
}

/* Standbys go on sending what they reported in the last failover. */
static void the_last_failover_says_nothing_about_the_lag(void)
{
    char why[OUTLOOK_WHY_SIZE];

    make_async();
    for (int32_t node = B; node <= C; node++) {
        struct report *report = world_hear(&world, node, 0);
        report->fence = (struct fence_report){ .token = world.manager.cluster.token,
                                               .data = true,
                                               .directory = report->directory,
                                               .timeline = report->timeline,
                                               .end = report->end };
        report->end.at += 5 * MB;
        report->reported_lsn.known = true;
    }
    world_hear(&world, A, 0)->end.at += 5 * MB;
    CU_ASSERT(survives(why));
}

/* A busy primary writes more than the limit between a standby's report and its own. */
static void an_older_report_is_no_lag(void)
{
    char why[OUTLOOK_WHY_SIZE];

    make_async();
    struct report *primary = world_hear(&world, A, 0);
    primary->end.at += 5 * MB;
    CU_ASSERT(!survives(why));
    primary->walsenders[0].flushed = primary->end;
    CU_ASSERT(survives(why));
}

static int32_t next_primary(void)
{
    world_link(&world);
    return outlook_lose(&world.manager.cluster, &world.manager.leader_plan.members, 1).winner;
}

static struct report *unreplayed(int32_t node_id, uint64_t bytes)
{
    struct report *report = world_hear(&world, node_id, 0);

    report->replayed.at = report->end.at - bytes;
    return report;
}

static void less_to_replay_goes_first(void)
{
    world_make(&world);
    world.manager.cluster.members[2].priority = world.manager.cluster.members[1].priority;
    (void)unreplayed(B, 2 * MB);
    CU_ASSERT_EQUAL(next_primary(), B);
    (void)unreplayed(B, 40 * MB);
    CU_ASSERT_EQUAL(next_primary(), C);
    world.manager.cluster.members[1].priority++;
    CU_ASSERT_EQUAL(next_primary(), B);
}

static struct outlook_time failover_time(void)
{
    world_link(&world);
    return outlook_time(&world.manager.cluster, &world.manager.leader_plan.members);
}

static void lease_of_primary(int64_t length_ms, int64_t left_ms)
{
    struct report *report = world_hear(&world, A, 0);

    report->lease_length_us = length_ms * 1000;
    report->lease_left_us = left_ms * 1000;
}

static void a_failover_takes_the_lease_or_the_replay(void)
{
    world_make(&world);
    world.manager.cluster.policy.failure_timeout_ms = 1000;
    lease_of_primary(2500, 2400);
    CU_ASSERT(failover_time().crash_ms == 200 && failover_time().host_ms == 2700 && failover_time().replay_bytes == 0);
    lease_of_primary(1000, 2100); /* the renewals are short again, but the last long one still counts */
    CU_ASSERT_EQUAL(failover_time().host_ms, 2300);
    lease_of_primary(1000, 900);
    CU_ASSERT_EQUAL(failover_time().host_ms, 1200);
    unreplayed(B, 40 * MB)->replay_lag_us = unreplayed(C, 40 * MB)->replay_lag_us = 8000000;
    CU_ASSERT(failover_time().crash_ms == 8200 && failover_time().host_ms == 8200);
    CU_ASSERT_EQUAL(failover_time().replay_bytes, 40 * MB);
    world.manager.cluster.members[3].voter = false;
    world.manager.cluster.members[2].voter = false; /* without the primary's host, no majority is left */
    CU_ASSERT(failover_time().crash_ms == 8200 && failover_time().host_ms == -1);
    world.manager.cluster.pause = PAUSE_ON;
    CU_ASSERT(failover_time().crash_ms == -1 && failover_time().host_ms == -1);
}

static void a_standby_that_has_just_connected_is_not_blamed(void)
{
    static struct overview overview;
    struct leader_view *view = &world.manager.lead;

    for (int64_t unseen_us = 100000; unseen_us <= 5100000; unseen_us += 5000000) {
        world_make(&world);
        world_hear(&world, A, 0)->walsender_count = 0;
        view->places[1] = world.manager.cluster.members[1].raft_id;
        view->detached_since_us[1] = WORLD_NOW_US - 9000000; /* it took so long to start */
        view->unseen_since_us[1] = WORLD_NOW_US - unseen_us;
        world_link(&world);
        overview_make(&world.facts, &overview);
        CU_ASSERT_EQUAL(overview.members[1].problems.count, unseen_us > 1000000);
    }
}

static bool standby_problem_is(enum problem_name name)
{
    static struct overview overview;

    world_link(&world);
    overview_make(&world.facts, &overview);
    return overview.members[1].problems.count == 1 &&
           notes_head(notes_next(&overview.members[1].problems, NULL)).name == name;
}

static void a_standby_that_catches_up_needs_no_restart(void)
{
    struct leader_view *view = &world.manager.lead;

    world_make(&world);
    struct report *primary = world_hear(&world, A, 0);
    world_link(&world);
    primary->walsenders[0].streaming = false;
    view->detached_since_us[1] = view->unseen_since_us[1] = WORLD_NOW_US - 9000000;
    CU_ASSERT(standby_problem_is(PROBLEM_STANDBY_UNSEEN));
    primary->walsenders[0].flushed.at += 8192;
    CU_ASSERT(standby_problem_is(PROBLEM_STANDBY_CATCHING_UP));
    CU_ASSERT(!standby_problem_is(PROBLEM_STANDBY_UNSEEN));
    view->advanced_at_us[1] -= 6000000;
    CU_ASSERT(standby_problem_is(PROBLEM_STANDBY_UNSEEN));
}

static void nothing_is_survivable_without_a_next_primary(void)
{
    static struct overview overview;
    char why[OUTLOOK_WHY_SIZE];

    world_make(&world);
    world_hear(&world, B, 0)->receiver_streaming = false;
    CU_ASSERT(survives(why)); /* C streams */
    for (int attempts = 0; attempts < 2; attempts++) {
        struct report *other = world_hear(&world, C, 0);
        other->receiver_streaming = other->stream_unproved = attempts;
        CU_ASSERT(!survives(why));
        CU_ASSERT_STRING_EQUAL(why, "if node1 fails, no standby that streams could take over");
        overview_make(&world.facts, &overview);
        CU_ASSERT(overview_next_primary(&overview, NULL) == 0 && overview.host_failover_ms == NOT_KNOWN);
        CU_ASSERT_FALSE(overview.members[2].streaming);
    }

    /* The same holds at each step of a failover. */
    for (int step = 0; step < 2; step++) {
        world_make(&world);
        world_hear(&world, A, 0)->pg_state = PG_STOPPED;
        world_hear(&world, B, 0)->receiver_streaming = world_hear(&world, C, 0)->receiver_streaming = false;
        if (step == 1)
            agreed_do_fence(&world.manager.cluster);
        world_link(&world);
        overview_make(&world.facts, &overview);
        CU_ASSERT(overview_next_primary(&overview, NULL) == 0 && !overview.survives_one_more);
        CU_ASSERT(overview.survives_why[0]);
    }
}

static struct outlook_loss lose(uint32_t lost)
{
    world_link(&world);
    return outlook_lose(&world.manager.cluster, &world.manager.leader_plan.members, lost);
}

static bool loss_is(uint32_t lost, const char *problem)
{
    return lose(lost).problem && strcmp(lose(lost).problem, problem) == 0;
}

static void only_an_active_primary_that_runs_stays(void)
{
    struct cluster *cluster = &world.manager.cluster;

    CU_ASSERT((world_make(&world), lose(0).primary_stays));
    CU_ASSERT((world_make(&world), cluster->primary.node_id = 0, !lose(0).primary_stays));
    CU_ASSERT((world_make(&world), agreed_do_fence(cluster), !lose(0).primary_stays));
    CU_ASSERT((world_make(&world), cluster->primary.phase = PRIMARY_ELECTED, !lose(0).primary_stays));
    CU_ASSERT((world_make(&world), world_hear(&world, A, 0)->pg_state = PG_STOPPED, !lose(0).primary_stays));
}

static void a_standby_that_is_lost_too_is_no_successor(void)
{
    const uint32_t a_and_c = 1U << 0 | 1U << 2;

    world_make(&world);
    world.manager.cluster.requirements[0] = REQUIREMENT(1, B);
    world.manager.cluster.members[2].voter = false;
    CU_ASSERT_PTR_NULL(lose(a_and_c).problem);
    world_hear(&world, B, 0)->receiver_streaming = false;
    CU_ASSERT(loss_is(a_and_c, "no standby that streams could take over"));
}

static void missing_commits_are_named_before_waiting_ones(void)
{
    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_STRICT;
    world_hear(&world, C, 0)->following = false;
    CU_ASSERT(loss_is(1U << 0, "no standby is sure to have every acknowledged commit"));
}

static void a_standby_that_goes_down_is_not_counted_on(void)
{
    for (enum act_kind kind = ACT_NONE; kind <= ACT_REMOVE_OLD; kind++) {
        const bool goes_down = kind == ACT_STOP || kind == ACT_KILL || kind == ACT_REWIND || kind == ACT_CLONE;
        world_make(&world);
        struct report *report = world_hear(&world, B, 0);
        report->acting = kind;
        CU_ASSERT_EQUAL(lose(1U << 0).problem != NULL, goes_down);
        const struct assessed row = { .report = report, .verdict = VERDICT_READY, .streams = true };
        CU_ASSERT_EQUAL(outlook_find_obstacle(&row) != NULL, goes_down);
    }
}

static void each_obstacle_of_a_successor_is_named(void)
{
    world_make(&world);
    struct report *report = world_hear(&world, B, 0);
    struct assessed row = { .report = report, .verdict = VERDICT_READY, .streams = true };
    CU_ASSERT_PTR_NULL(outlook_find_obstacle(&row));
    row.streams = false; /* its stream comes from an earlier primary */
    CU_ASSERT_STRING_EQUAL(outlook_find_obstacle(&row), "does not stream from the primary");
    problems_add_as(&report->problems, PROBLEM_OTHER, PROBLEM_KIND_UNHEARD, "it does not listen");
    CU_ASSERT_STRING_EQUAL(outlook_find_obstacle(&row), "no client can connect to it");
    row.lacks_log = true;
    CU_ASSERT_STRING_EQUAL(outlook_find_obstacle(&row), "does not store the Raft log");
}

#define MAY_PROMOTE(...)                                                                                               \
    (world_make(&world), report = world_hear(&world, B, 0), report->source.usable = true, __VA_ARGS__,                 \
     outlook_may_promote(member, report))

static void a_standby_cluster_counts_only_on_sound_nodes(void)
{
    struct member *member = &world.manager.cluster.members[1];
    struct report *report;

    CU_ASSERT(MAY_PROMOTE(report->service.hindered = HINDERED(LOGIN)) && !outlook_may_promote(member, NULL));
    CU_ASSERT(!MAY_PROMOTE(report->service.hindered = HINDERED(STALL)));
    CU_ASSERT(!MAY_PROMOTE(report->trouble = TROUBLE_NO_SPACE));
    CU_ASSERT(!MAY_PROMOTE(member->being_removed = true));
    CU_ASSERT(!MAY_PROMOTE(member->replication.apply_delay_ms = 1000));
}

static const struct unit_test tests[] = {
    { "a standby that goes down is not counted on", a_standby_that_goes_down_is_not_counted_on },
    { "no failure is survivable without a next primary", nothing_is_survivable_without_a_next_primary },
    { "it counts what is only proposed", counts_what_is_only_proposed },
    { "between equals, the standby with less to replay goes first", less_to_replay_goes_first },
    { "a failover takes the lease or the replay", a_failover_takes_the_lease_or_the_replay },
    { "a standby that has just connected is not blamed", a_standby_that_has_just_connected_is_not_blamed },
    { "a standby that catches up needs no restart", a_standby_that_catches_up_needs_no_restart },
    { "a standby without disk space cannot take over", a_standby_without_space_cannot_take_over },
    { "a problem of the next primary counts for the outlook", obstacles_count },
    { "the next primary is at the primary's location", the_next_primary_is_at_the_location },
    { "with async, the outlook needs the primary's position", a_primary_without_sessions_counts },
    { "with async, the last failover says nothing about the lag", the_last_failover_says_nothing_about_the_lag },
    { "with async, an older report is no lag", an_older_report_is_no_lag },
    { "one more failure: majority, data and eligible standbys", counts_majority_and_data },
    { "one more failure: strict commits wait for k", strict_commits_wait },
    { "strict counts a cascaded standby", strict_counts_a_cascaded_standby },
    { "one more failure: strict commits wait for another location", strict_commits_wait_for_another_location },
    { "only an active primary that runs stays", only_an_active_primary_that_runs_stays },
    { "a standby that is lost too is no successor", a_standby_that_is_lost_too_is_no_successor },
    { "missing commits are named before waiting ones", missing_commits_are_named_before_waiting_ones },
    { "each obstacle of a successor is named", each_obstacle_of_a_successor_is_named },
    { "a standby cluster counts only on sound nodes", a_standby_cluster_counts_only_on_sound_nodes },
};
const struct unit_suite suite_outlook = UNIT_SUITE("outlook", tests);
