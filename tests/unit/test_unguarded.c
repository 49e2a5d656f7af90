/* test_unguarded.c - a new daemon stops a primary that has no guard when no lease can be left, and no other server. */
#include "core/node/gate/unguarded.h"

#include "agreed_steps.h"
#include "unit.h"

#define STARTED_US INT64_C(100000000)

static struct cluster logged;
static struct node_view view;
static struct node_plan plan;

/* Returns when the server has to stop. */
static int64_t find_primary(void)
{
    agreed_four(&logged, 1);
    memset(&view, 0, sizeof view);
    view.node_id = A;
    view.guard_alive = true;
    view.guard_mode = WISH_STANDBY;
    view.pg.state = PG_PRIMARY;
    view.pg.conf_present = true;
    return STARTED_US + ((int64_t)logged.policy.lease_ttl_ms - logged.policy.guard_kill_time_ms) * 1000;
}

static bool stops_at(int64_t now_us)
{
    memset(&plan, 0, sizeof plan);
    plan.guard = WISH_LEAVE;
    plan.lease = view.hello;
    plan.wake_at_us = INT64_MAX;
    unguarded_decide(&logged, &view, STARTED_US, now_us, &plan);
    return plan.action.kind == ACT_KILL;
}

static void it_stops_when_no_lease_can_be_left(void)
{
    int64_t due_us = find_primary();

    CU_ASSERT(!stops_at(due_us - 1) && plan.wake_at_us == due_us && plan.guard == WISH_LEAVE);
    CU_ASSERT(stops_at(due_us) && plan.guard == WISH_PRIMARY && plan.guard_kill_at_us == due_us);
    view.guard_alive = false;
    CU_ASSERT(stops_at(due_us));
    view.pg.state = PG_ORPHANS;
    view.pg.was_primary = true;
    CU_ASSERT(stops_at(due_us));
}

/* It may recover to become the primary, or take no new connection while its sessions write. */
static void a_server_that_does_not_show_its_role_stops(void)
{
    int64_t due_us = find_primary();

    view.pg.state = PG_STARTING;
    CU_ASSERT(!stops_at(due_us - 1) && stops_at(due_us));
    view.hello = true; /* and still no lease */
    CU_ASSERT(!stops_at(due_us - 1) && stops_at(due_us));
    view.hello = false;
    view.node_id = B;
    CU_ASSERT_FALSE(stops_at(due_us));
}

/* The daemon before this one may have ordered its promotion. */
static void an_elected_standby_stops(void)
{
    int64_t due_us = find_primary();

    logged.primary.phase = PRIMARY_ELECTED;
    view.pg.state = PG_STANDBY;
    CU_ASSERT(!stops_at(due_us - 1) && stops_at(due_us));
    view.node_id = B;
    CU_ASSERT_FALSE(stops_at(due_us));
}

static void other_servers_go_on(void)
{
    int64_t due_us = find_primary();

    logged.pause = PAUSE_ON;
    logged.format = 2;
    CU_ASSERT_FALSE(stops_at(due_us));
    logged.format = 3;
    CU_ASSERT(stops_at(due_us)); /* that pause may never have been agreed */
    view.pause_noted = true;
    CU_ASSERT_FALSE(stops_at(due_us));
    logged.pause = PAUSE_ENDING;
    CU_ASSERT_FALSE(stops_at(due_us));
    (void)find_primary();
    logged.cluster_id = 0;
    CU_ASSERT_FALSE(stops_at(due_us));
    (void)find_primary();
    view.pg.conf_present = false;
    CU_ASSERT_FALSE(stops_at(due_us));
    (void)find_primary();
    view.pg.state = PG_STANDBY;
    CU_ASSERT_FALSE(stops_at(due_us));
    (void)find_primary();
    view.guard_mode = WISH_PRIMARY;
    CU_ASSERT_FALSE(stops_at(due_us));
    (void)find_primary();
    view.hello = true;
    CU_ASSERT_FALSE(stops_at(due_us));
}

static const struct unit_test tests[] = {
    { "it stops when no lease can be left", it_stops_when_no_lease_can_be_left },
    { "a server that does not show its role stops", a_server_that_does_not_show_its_role_stops },
    { "an elected standby stops", an_elected_standby_stops },
    { "other servers go on", other_servers_go_on },
};
const struct unit_suite suite_unguarded = UNIT_SUITE("unguarded", tests);
