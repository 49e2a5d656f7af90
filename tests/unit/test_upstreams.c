/*
 * test_upstreams.c - the primary tries in advance whether it could stream from each standby. Here a problem is what
 * would break replication after the next switchover or failover.
 */
#include "status_world.h"

static struct world world;
static int64_t now_us;
static uint32_t trials;
static char tried[CONNINFO_SIZE];

static void note_trial(void *ctx, const char *conninfo)
{
    (void)ctx;
    trials++;
    (void)text_copy(tried, sizeof tried, conninfo);
}

/* This node is A, the primary. */
static void begin(void)
{
    world_make(&world);
    world.manager.ports = (struct ports){ .try_upstream = note_trial };
    world.manager.node.node_id = A;
    world.manager.node.kind = NODE_DATA;
    for (uint32_t i = 0; i < world.manager.cluster.member_count; i++)
        (void)snprintf(world.manager.cluster.members[i].conninfo, CONNINFO_SIZE, "host=%d",
                       world.manager.cluster.members[i].node_id);
    now_us = WORLD_NOW_US;
    trials = 0;
    world.manager.watched_until_us = INT64_MAX;
}

static void pass(int64_t seconds)
{
    now_us += seconds * 1000000;
    for (int32_t node = B; node <= C; node++)
        world_hear(&world, node, WORLD_NOW_US - now_us);
    manager_try_upstreams(&world.manager, now_us);
}

static void expect_trial(int32_t node_id, const char *reason)
{
    char conninfo[32];

    (void)snprintf(conninfo, sizeof conninfo, "host=%d", node_id);
    CU_ASSERT_EQUAL(trials, 1);
    CU_ASSERT_STRING_EQUAL(tried, conninfo);
    trials = 0;
    manager_tried_upstream(&world.manager, reason, now_us);
}

static const struct problems *refusals(void)
{
    static struct problems problems;

    problems.count = 0;
    manager_list_refusals(&world.manager, &problems);
    return &problems;
}

static void one_after_the_other(void)
{
    begin();
    pass(0);
    expect_trial(B, "");
    pass(5);
    CU_ASSERT_EQUAL(trials, 0);
    pass(5);
    pass(10); /* the answer is still awaited */
    expect_trial(C, "");
    pass(10);
    expect_trial(B, "");
    CU_ASSERT_EQUAL(refusals()->count, 0);
}

static void the_only_standby_is_tried_as_often_as_one_of_two(void)
{
    begin();
    ((struct member *)cluster_member(&world.manager.cluster, C))->registered = false;
    pass(0);
    expect_trial(B, "");
    pass(10);
    CU_ASSERT_EQUAL(trials, 0);
    pass(10);
    expect_trial(B, "");
    (void)manager_ask_for_trials(&world.manager);
    pass(1);
    expect_trial(B, "no entry");
    pass(1);
    expect_trial(B, "no entry");
    pass(0);
    pass(10);
    expect_trial(B, "");
}

static void a_refusal_is_told_when_it_lasts(void)
{
    begin();
    pass(0);
    expect_trial(B, "no entry");
    CU_ASSERT_EQUAL(refusals()->count, 0);
    pass(2);
    expect_trial(B, "no entry");
    CU_ASSERT_EQUAL_FATAL(refusals()->count, 1);
    CU_ASSERT_EQUAL(refusals()->list[0].node_id, B);
    CU_ASSERT(refusals()->list[0].name == PROBLEM_COULD_NOT_FOLLOW && strstr(refusals()->list[0].text, "no entry"));
    pass(10);
    expect_trial(C, "");
    CU_ASSERT_EQUAL(refusals()->count, 1);
    pass(10);
    expect_trial(B, "");
    CU_ASSERT_EQUAL(refusals()->count, 0);
}

static void one_refusal_counts_while_a_switchover_waits(void)
{
    begin();
    (void)manager_ask_for_trials(&world.manager);
    pass(0);
    expect_trial(B, "no entry");
    CU_ASSERT_PTR_NOT_NULL(problems_upstream(refusals(), B));
    pass(1);
    expect_trial(B, "");
    CU_ASSERT_EQUAL(refusals()->count, 0);
}

/* Its server is down, say. There is another message for that. */
static void nothing_is_known_of_a_silent_member(void)
{
    begin();
    pass(0);
    expect_trial(B, "refused");
    pass(2);
    expect_trial(B, "refused");
    now_us += 10000000; /* no reports any more */
    manager_try_upstreams(&world.manager, now_us);
    CU_ASSERT_EQUAL(trials, 0);
    CU_ASSERT_EQUAL(refusals()->count, 0);
}

/* The removal of a member moves those behind it to other places in the table. */
static void a_refusal_stays_with_its_node(void)
{
    struct cluster *cluster = &world.manager.cluster;

    begin();
    pass(0);
    expect_trial(B, "no entry");
    pass(2);
    expect_trial(B, "no entry");
    CU_ASSERT_EQUAL(refusals()->count, 1);
    cluster->members[cluster_member(cluster, B) - cluster->members] = *cluster_member(cluster, C);
    CU_ASSERT_EQUAL(refusals()->count, 0);
}

static void a_standby_seldom_tries_its_own_upstream(void)
{
    begin();
    world.manager.cluster.primary.node_id = B;
    world.manager.node.pg.receiver_streaming = true;
    world.manager.node.pg.conf.upstream = B;
    pass(0);
    expect_trial(C, "");
    pass(10);
    expect_trial(C, "");
    pass(50);
    expect_trial(B, "password authentication failed");
    pass(2);
    expect_trial(B, "password authentication failed");
    CU_ASSERT(refusals()->count == 1 && !problems_upstream(refusals(), B));
    pass(10);
    expect_trial(C, "");
    pass(10);
    expect_trial(B, "");
    CU_ASSERT_EQUAL(refusals()->count, 0);
}

static void the_primary_is_not_called_a_future_one(void)
{
    begin();
    pass(0);
    expect_trial(B, "no entry");
    pass(2);
    expect_trial(B, "no entry");
    CU_ASSERT_PTR_NOT_NULL(strstr(refusals()->list[0].text, "if that became the primary"));
    world.manager.cluster.primary.node_id = B;
    CU_ASSERT_PTR_NULL(strstr(refusals()->list[0].text, "if that became the primary"));
}

/* One trial has passed, and nobody looks at the status. */
static void begin_unwatched(void)
{
    begin();
    world.manager.watched_until_us = 0;
    pass(0);
    expect_trial(B, "");
    pass(30);
}

static void expect_all_at_once(void)
{
    expect_trial(C, "");
    pass(0);
    expect_trial(B, "");
    CU_ASSERT(world.manager.upstreams.put_off);
    pass(0);
    CU_ASSERT(trials == 0 && !world.manager.upstreams.put_off);
}

static void trials_wait_for_a_minute_or_a_look(void)
{
    begin_unwatched();
    CU_ASSERT_EQUAL(trials, 0);
    pass(30);
    expect_all_at_once();
    pass(30);
    CU_ASSERT_EQUAL(trials, 0);
    (void)manager_watch(&world.manager, now_us);
    pass(0);
    expect_all_at_once();
}

static void a_fault_of_a_host_ends_the_wait(void)
{
    begin_unwatched();
    CU_ASSERT_FALSE(manager_is_watched(&world.manager, now_us));
    world.manager.report.service.hindered = HINDERED(LOGIN);
    CU_ASSERT(manager_is_watched(&world.manager, now_us));
}

static void failures_keep_the_pace(void)
{
    begin();
    pass(0);
    expect_trial(B, "");
    pass(30);
    expect_trial(C, "no entry");
    world.manager.watched_until_us = 0;
    pass(2);
    expect_trial(C, "no entry");
    pass(10);
    expect_trial(B, "");
    pass(10);
    expect_trial(C, "");
}

static void a_look_waits_only_briefly(void)
{
    begin_unwatched();
    CU_ASSERT_FALSE(manager_watch(&world.manager, now_us));
    world.manager.report.checks_put_off = true;
    CU_ASSERT(manager_watch(&world.manager, now_us));
    CU_ASSERT_FALSE(manager_watch(&world.manager, now_us + 1000000));
}

static void a_failed_trial_is_repeated_after_two_seconds(void)
{
    begin();
    pass(0);
    expect_trial(B, "no entry");
    pass(1);
    CU_ASSERT_EQUAL(trials, 0);
    pass(1);
    expect_trial(B, "");
}

static void a_switchover_a_large_cluster_and_the_first_trial_need_no_look(void)
{
    begin_unwatched();
    (void)manager_ask_for_trials(&world.manager);
    pass(0);
    expect_trial(C, "");
    begin_unwatched();
    agreed_grow(&world.manager.cluster, D);
    pass(0);
    expect_trial(C, "");
    begin();
    world.manager.watched_until_us = now_us = 0; /* the host has just booted */
    pass(1);
    expect_trial(B, "");
}

static void a_look_at_another_node_ends_the_wait(void)
{
    begin_unwatched();
    world_hear(&world, B, WORLD_NOW_US - now_us)->watched = true;
    CU_ASSERT(manager_is_watched(&world.manager, now_us));
}

static void a_look_does_not_wait_for_trials_that_cannot_run(void)
{
    begin_unwatched();
    world.manager.report.checks_put_off = world.manager.report.contact.held_up = true;
    CU_ASSERT_FALSE(manager_watch(&world.manager, now_us));
    world.manager.report.contact.held_up = false;
    agreed_do_fence(&world.manager.cluster);
    CU_ASSERT_FALSE(manager_watch(&world.manager, now_us));
}

static const struct unit_test tests[] = {
    { "trials wait for a minute, or until somebody looks", trials_wait_for_a_minute_or_a_look },
    { "a fault of a host ends the wait", a_fault_of_a_host_ends_the_wait },
    { "failures keep the pace", failures_keep_the_pace },
    { "a look at the status waits only briefly", a_look_waits_only_briefly },
    { "the other data nodes are tried one after the other", one_after_the_other },
    { "the only standby is tried as often as one of two", the_only_standby_is_tried_as_often_as_one_of_two },
    { "a refusal is told when it lasts, until the node is admitted", a_refusal_is_told_when_it_lasts },
    { "nothing is known of a member that is silent", nothing_is_known_of_a_silent_member },
    { "a refusal stays with its node when a member is removed", a_refusal_stays_with_its_node },
    { "one refusal counts while a switchover waits", one_refusal_counts_while_a_switchover_waits },
    { "a standby seldom tries the server that it streams from", a_standby_seldom_tries_its_own_upstream },
    { "wording: the primary is not called a future one", the_primary_is_not_called_a_future_one },
    { "a failed trial is repeated after two seconds", a_failed_trial_is_repeated_after_two_seconds },
    { "a switchover a large cluster and the first trial need no look",
      a_switchover_a_large_cluster_and_the_first_trial_need_no_look },
    { "a look at another node ends the wait", a_look_at_another_node_ends_the_wait },
    { "a look does not wait for trials that cannot run", a_look_does_not_wait_for_trials_that_cannot_run },
};

const struct unit_suite suite_upstreams = UNIT_SUITE("upstreams", tests);
