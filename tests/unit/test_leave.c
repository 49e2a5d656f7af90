/* test_leave.c - the long lease of a primary whose daemon ends, and the way back. */
#include "core/node/facts/leave.h"
#include "core/node/facts/permission.h"
#include "core/node/observe/observe.h"
#include "node_views.h"

#define MS 1000LL
#define RESTART_MS 10000

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct lease_voter voter;
static uint32_t usual_ms;

/* The member that is A's daemon learns of a command. */
static enum apply_result apply(struct command command)
{
    command.raft_id = view.raft_id;
    command.start_no = view.start_no;
    enum apply_result result = agreed_apply(&cluster, &command);
    if (result == APPLY_OK) {
        node_observe_state(&view, &cluster);
        leave_observe(&view, &cluster);
    }
    return result;
}

/* All voters grant a renewal. */
static void renew(void)
{
    struct lease_ask ask;

    lease_renew(&view.lease, &cluster, A, view.start_no, true, NOW, &ask);
    for (uint32_t i = 0; i < cluster.member_count; i++) {
        struct lease_reply reply = lease_voter_answer(&voter, &cluster, cluster.members[i].node_id, true, &ask, NOW);
        lease_take(&view.lease, &cluster, view.start_no, &reply);
    }
}

static void decide(void)
{
    view.proposed.at_us = 0;
    node_decide(&cluster, &view, NOW, &plan);
    node_observe_plan(&view, &cluster, &plan, NOW);
}

/* One turn of the daemon, whose proposal is agreed at once. */
static void turn(void)
{
    decide();
    renew();
    view.guard_kill_at_us = lease_kill_at_us(&view.lease);
    if (plan.command_count > 0)
        CU_ASSERT_EQUAL(apply(plan.commands[0]), APPLY_OK);
}

static void serve(void)
{
    active(&cluster);
    cluster.format = FORMAT_NEWEST;
    usual_ms = cluster.policy.lease_ttl_ms;
    choose_view(0, &cluster, A, &view);
    leave_observe(&view, &cluster);
    lease_voter_init(&voter, 0);
    view.pg.state = PG_PRIMARY;
    view.pg.timeline = cluster.primary.timeline;
    view.guard_alive = true;
    view.guard_mode = WISH_PRIMARY;
    renew();
    view.guard_kill_at_us = lease_kill_at_us(&view.lease);
}

static void leave(void)
{
    leave_begin(&view, &cluster, RESTART_MS, NOW);
    CU_ASSERT_FALSE(leave_is_over(&view, &cluster, NOW));
    for (int i = 0; i < 3; i++)
        turn();
    CU_ASSERT_TRUE(leave_is_over(&view, &cluster, NOW));
}

/* The next daemon has read the same log, and has the guard's deadline, but no lease. */
static void come_back(void)
{
    struct command hello = agreed_by(&cluster, A, COMMAND_HELLO);

    view.leave = (struct leave){ 0 };
    view.lease = (struct lease_holder){ 0 };
    view.start_no++;
    hello.hello.profile = agreed_profile(A);
    CU_ASSERT_EQUAL(apply(hello), APPLY_OK);
}

static void there_and_back(void)
{
    serve();
    leave();
    CU_ASSERT(view.guard_kill_at_us > NOW + RESTART_MS * MS);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) >= view.lease.end_us);
    CU_ASSERT(NOW + cluster.lease_max_ms * MS >= view.lease.end_us);
    CU_ASSERT_EQUAL(cluster.policy.lease_ttl_ms, usual_ms);
    come_back();
    renew();
    decide();
    CU_ASSERT_EQUAL(plan.command_count, 0); /* the guard still has the late deadline */
    turn();
    turn();
    CU_ASSERT_EQUAL(cluster.lease_max_ms, usual_ms);
    CU_ASSERT_EQUAL(lease_voter_over_at(&voter, &cluster), NOW + usual_ms * MS);
}

/* lease_max is still high, and the command that lowers it is under way. */
static void a_late_command_does_not_lower_it(void)
{
    serve();
    leave();
    come_back();
    turn();
    decide();
    CU_ASSERT_EQUAL_FATAL(plan.command_count, 1);
    struct command late = plan.commands[0];
    leave_begin(&view, &cluster, RESTART_MS, NOW);
    decide();
    CU_ASSERT_EQUAL(plan.lease_us, 0);
    CU_ASSERT(leave_reported_length_us(&view) > usual_ms * MS);
    leave();
    CU_ASSERT_EQUAL(apply(late), APPLY_REFUSED);
}

static void it_does_not_wait_in_vain(void)
{
    serve();
    leave_begin(&view, &cluster, 0, NOW);
    CU_ASSERT_TRUE(leave_is_over(&view, &cluster, NOW));
    view.pg.hung = true;
    view.pg.answered_at_us = view.primary_since_us = NOW - policy_stall_us(&cluster.policy) - 1;
    leave_begin(&view, &cluster, RESTART_MS, NOW);
    CU_ASSERT_EQUAL(view.leave.lease_ms, 0);
    view.pg.hung = false;
    leave_begin(&view, &cluster, RESTART_MS, NOW);
    CU_ASSERT_TRUE(leave_is_over(&view, &cluster, NOW + LEAVE_PATIENCE_US));
    view.pg.state = PG_STOPPED;
    CU_ASSERT_TRUE(leave_is_over(&view, &cluster, NOW));
}

static void only_the_primary_raises_it_within_bounds(void)
{
    serve();
    struct command raise = agreed_by(&cluster, B, COMMAND_LEASE_MAX);
    raise.lease_max = (struct command_lease_max){ LEASE_MS_MAX, cluster.policy_version };
    CU_ASSERT_EQUAL(agreed_apply(&cluster, &raise), APPLY_REFUSED);
    raise.lease_max.lease_max_ms++;
    CU_ASSERT_EQUAL(apply(raise), APPLY_REFUSED);
    raise.lease_max.lease_max_ms--;
    cluster.format = 1;
    CU_ASSERT_EQUAL(apply(raise), APPLY_NOTHING);
}

/* The guard began its fast shutdown, and the daemon has got a lease since. */
static void a_stop_by_the_guard_is_not_by_hand(void)
{
    serve();
    view.guard_kill_at_us = NOW + 1;
    turn();
    view.pg.stopping = true;
    decide();
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.why == WHY_PRIMARY_NO_LEASE);
}

static void a_daemon_that_waits_for_its_disk_undoes_no_stop(void)
{
    serve();
    decide();
    CU_ASSERT_TRUE(node_keeps_lease(&cluster, &view, &plan, NOW));
    CU_ASSERT_FALSE(node_keeps_lease(&cluster, &view, &plan, view.guard_kill_at_us));
    agreed_do_fence(&cluster);
    CU_ASSERT_FALSE(node_keeps_lease(&cluster, &view, &plan, NOW));
}

static const struct unit_test tests[] = {
    { "the lease is long while the daemon is away, and short afterwards", there_and_back },
    { "a late command does not lower lease_max", a_late_command_does_not_lower_it },
    { "a daemon does not wait in vain", it_does_not_wait_in_vain },
    { "only the primary raises lease_max, within bounds", only_the_primary_raises_it_within_bounds },
    { "a stop by the guard is not by hand", a_stop_by_the_guard_is_not_by_hand },
    { "a daemon that waits for its disk undoes no stop", a_daemon_that_waits_for_its_disk_undoes_no_stop },
};
const struct unit_suite suite_leave = UNIT_SUITE("leave", tests);
