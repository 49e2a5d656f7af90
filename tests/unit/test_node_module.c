/* test_node_module.c - grace and short lease: only for a running primary that has said that its module is in force. */
#include "core/node/facts/permission.h"
#include "core/node/gate/gate.h"
#include "node_views.h"

#define MS 1000LL
#define GRACE_US (5000 * MS)

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report others[MEMBERS_MAX];

static void renew(int64_t now_us)
{
    struct lease_ask ask;
    struct lease_voter voter = { 0 };

    lease_renew(&view.lease, &cluster, A, view.start_no, true, now_us, &ask);
    for (uint32_t i = 0; i < cluster.member_count; i++) {
        struct lease_reply reply = lease_voter_answer(&voter, &cluster, cluster.members[i].node_id, true, &ask, now_us);
        lease_take(&view.lease, &cluster, view.start_no, &reply);
    }
}

/* Returns whether the guard gets an order. */
static bool turn(int64_t now_us)
{
    node_decide(&cluster, &view, now_us, &plan);
    node_observe_plan(&view, &cluster, &plan, now_us);
    bool due = node_order_guard(&cluster, &view, now_us, &plan);
    if (!node_order_grace(&view, &plan) && !due)
        return false;
    view.guard_mode = plan.guard;
    view.guard_kill_at_us = plan.guard_kill_at_us;
    view.guard_fast_us = plan.guard_fast_us;
    view.guard_grace_us = plan.guard_grace_us;
    return true;
}

static void serve(enum module_state state)
{
    active(&cluster);
    cluster.policy.guard_kill_time_ms = 250;
    choose_view(0, &cluster, A, &view);
    view.pg.state = PG_PRIMARY;
    view.pg.timeline = cluster.primary.timeline;
    view.pg.module = (struct module_status){ .state = state, .grace_ms = GRACE_US / MS };
    view.guard_alive = true;
    for (uint32_t i = 1; i < cluster.member_count; i++) {
        others[i] = (struct report){ .pg_state = cluster.members[i].kind == NODE_DATA ? PG_STANDBY : PG_UNKNOWN,
                                     .following = true };
        view.reports[i] = &others[i];
    }
    renew(NOW);
    (void)turn(NOW);
}

static bool stops(int64_t now_us)
{
    (void)turn(now_us);
    return plan.action.kind == ACT_KILL || plan.action.kind == ACT_STOP;
}

static void both_need_the_servers_word(void)
{
    for (enum module_state state = MODULE_UNKNOWN; state <= MODULE_ON; state++) {
        bool on = state == MODULE_ON;
        serve(state);
        CU_ASSERT_EQUAL(view.guard_grace_us, on ? GRACE_US : 0);
        CU_ASSERT_EQUAL(plan.lease_us, on ? cluster.policy.failure_timeout_ms * MS : 0);
        CU_ASSERT_EQUAL(stops(view.lease.end_us), !on);
    }
}

/* The only voter grants its own lease, between its decision and its order to the guard. */
static void a_renewal_within_the_turn_keeps_the_grace(void)
{
    for (int dropped = 0; dropped <= 1; dropped++) {
        serve(MODULE_ON);
        const int64_t later_us = lease_kill_at_us(&view.lease) - 100 * MS;
        node_decide(&cluster, &view, later_us, &plan);
        if (dropped)
            lease_drop(&view.lease);
        else
            renew(later_us);
        CU_ASSERT_NOT_EQUAL(plan.guard_kill_at_us, lease_kill_at_us(&view.lease));
        (void)node_order_guard(&cluster, &view, later_us, &plan);
        (void)node_order_grace(&view, &plan);
        CU_ASSERT_EQUAL(plan.guard_grace_us, dropped ? 0 : GRACE_US);
    }
}

static void both_end_with_the_server(void)
{
    serve(MODULE_ON);
    view.pg.state = PG_STARTING;
    CU_ASSERT(turn(NOW) && view.guard_grace_us == 0 && plan.lease_us == 0);
    serve(MODULE_ON);
    view.pg.module.grace_ms = 0;
    CU_ASSERT(turn(NOW) && view.guard_grace_us == 0 && plan.lease_us == 0);
}

static void a_silent_primary_asks_for_the_usual_lease(void)
{
    serve(MODULE_ON);
    int64_t late_us = view.lease.end_us + GRACE_US / 2;
    CU_ASSERT(!stops(late_us) && plan.lease && plan.healthy && plan.lease_us == 0 && view.guard_grace_us == GRACE_US);
    CU_ASSERT(node_keeps_lease(&cluster, &view, &plan, late_us));
    renew(late_us);
    CU_ASSERT(turn(late_us) && view.guard_kill_at_us > late_us && plan.lease_us != 0);
    CU_ASSERT(stops(view.guard_kill_at_us + GRACE_US));
}

static void a_newer_token_ends_the_grace(void)
{
    serve(MODULE_ON);
    int64_t late_us = view.lease.end_us + MS;
    view.lease.refused = true;
    CU_ASSERT(turn(late_us) && plan.action.kind == ACT_KILL);
    CU_ASSERT(view.guard_kill_at_us == late_us && view.guard_grace_us == 0);
}

static void the_short_lease_has_bounds(void)
{
    serve(MODULE_ON);
    cluster.policy.failure_timeout_ms = 200;
    (void)turn(NOW);
    CU_ASSERT_EQUAL(plan.lease_us, 4 * MS * cluster.policy.guard_kill_time_ms);
    view.pg.module.grace_ms = 4 * cluster.policy.guard_kill_time_ms - 1; /* one missed renewal would stop the server */
    (void)turn(NOW);
    CU_ASSERT_EQUAL(plan.lease_us, 0);
    serve(MODULE_ON);
    cluster.policy.failure_timeout_ms = cluster.policy.lease_ttl_ms + 1;
    (void)turn(NOW);
    CU_ASSERT_EQUAL(plan.lease_us, 0);
}

static bool is_short(int64_t now_us)
{
    (void)turn(now_us);
    return plan.lease_us != 0;
}

static void the_lease_is_short_only_for_a_failover(void)
{
    serve(MODULE_ON);
    others[1].acting = ACT_CLONE;
    CU_ASSERT(!is_short(NOW));
    serve(MODULE_ON);
    others[1].pg_state = others[2].pg_state = PG_STOPPED;
    CU_ASSERT(!is_short(NOW));
    serve(MODULE_ON);
    view.reports[2] = view.reports[3] = NULL;
    CU_ASSERT(!is_short(NOW));
}

/* Each answer takes 1.1 s, as behind a full queue. */
static void slow_renewals_keep_the_lease(void)
{
    enum { STEP_MS = 20, DELAY = 1100 / STEP_MS, STEPS = 1000 };
    static struct lease_ask asks[STEPS];
    struct lease_voter voter = { 0 };
    uint32_t closed = 0;
    int64_t now_us = NOW;

    serve(MODULE_ON);
    cluster.policy.failure_timeout_ms = 1000;
    cluster.policy.lease_ttl_ms = 2500;
    for (int step = 0; step < STEPS; step++, now_us += STEP_MS * MS) {
        for (uint32_t i = 0; step >= DELAY && asks[step - DELAY].round != 0 && i < cluster.member_count; i++) {
            const struct lease_reply reply =
                lease_voter_answer(&voter, &cluster, cluster.members[i].node_id, true, &asks[step - DELAY], now_us);
            lease_take(&view.lease, &cluster, view.start_no, &reply);
        }
        (void)turn(now_us);
        if (now_us >= lease_due_us(&view.lease, &cluster))
            lease_renew(&view.lease, &cluster, A, view.start_no, true, now_us, &asks[step]);
        closed += now_us >= lease_kill_at_us(&view.lease);
    }
    CU_ASSERT_EQUAL(closed, 0);
    CU_ASSERT(!is_short(now_us));
    for (int step = 0; step < 60; step++, now_us += 250 * MS) {
        renew(now_us);
        (void)turn(now_us);
    }
    CU_ASSERT(is_short(now_us));
}

static const struct unit_test tests[] = {
    { "the lease is short only for a failover", the_lease_is_short_only_for_a_failover },
    { "a renewal within the turn keeps the grace", a_renewal_within_the_turn_keeps_the_grace },
    { "slow renewals keep the lease", slow_renewals_keep_the_lease },
    { "both need the server's word", both_need_the_servers_word },
    { "both end with the server", both_end_with_the_server },
    { "a silent primary asks for the usual lease", a_silent_primary_asks_for_the_usual_lease },
    { "a newer token ends the grace", a_newer_token_ends_the_grace },
    { "the short lease has bounds", the_short_lease_has_bounds },
};
const struct unit_suite suite_node_module = UNIT_SUITE("node_module", tests);
