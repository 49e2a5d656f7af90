/*
 * test_pooler.c - a PgBouncer is paused before the primary stops, and every pause ends: the primary resumes it, and if
 * that node cannot, the node that has paused it does.
 */
#include "core/host/pooler.h"

#include "agreed_steps.h"

#define SECOND 1000000LL
#define NOW (1000 * SECOND)
#define PATTERN "/etc/pgbouncer/%a.ini"

static struct cluster cluster;
static struct pooler_role role;
static struct pooler pooler;
static uint64_t pause_for; /* the server is about to stop */

static void find_role(int32_t node_id, bool serves)
{
    pooler_find_role(&cluster, node_id, pause_for, serves, PATTERN, &role);
}

/* The next task, which ends at once. */
static enum pooler_task do_task(int64_t now_us, bool connected, bool done)
{
    enum pooler_task task = pooler_decide(&pooler, &role, now_us);

    if (task == POOLER_REST)
        return task;
    pooler_observe_begin(&pooler, &role, task, now_us);
    CU_ASSERT_EQUAL(pooler_decide(&pooler, &role, now_us), POOLER_REST);
    pooler_observe_end(&pooler, connected, done, now_us);
    return task;
}

/* A is the primary, and leads the PgBouncer. */
static void begin(void)
{
    agreed_four(&cluster, 1);
    pause_for = 0;
    pooler = (struct pooler){ 0 };
    find_role(A, true);
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_CONNECT);
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_LEAD);
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_REST);
}

static void begin_switchover(void)
{
    struct command command = agreed_switchover(&cluster, B);

    CU_ASSERT_FATAL(agreed_apply(&cluster, &command) == APPLY_OK);
    pause_for = cluster.operation.at;
    find_role(A, true);
    pooler.led_at_us -= SECOND;
}

/* The switchover is over. Its new token belongs to this node. */
static void end_switchover(int32_t primary)
{
    pause_for = 0;
    cluster.operation = (struct operation){ 0 };
    cluster.token.no++;
    cluster.primary.token = cluster.token;
    cluster.primary.node_id = primary;
}

static void the_primary_leads_to_itself(void)
{
    begin();
    CU_ASSERT_STRING_EQUAL(role.config, "/etc/pgbouncer/node1.ini");
    pooler_observe_config(&pooler, &role, role.config, POOLER_MARK_NONE, NOW);
    CU_ASSERT_EQUAL(pooler_decide(&pooler, &role, NOW), POOLER_REST);
    pooler_observe_config(&pooler, &role, "/etc/pgbouncer/pgbouncer.ini", POOLER_MARK_NONE,
                          NOW); /* an operator has loaded it */
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_LEAD);
    pooler_observe_loss(&pooler); /* the PgBouncer was restarted */
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_CONNECT);
    CU_ASSERT_EQUAL(do_task(NOW, true, false), POOLER_LEAD);
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_REST);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_LEAD);
    CU_ASSERT_EQUAL(do_task(NOW + 6 * SECOND, true, true), POOLER_REST);
    CU_ASSERT_EQUAL(do_task(NOW + 10 * SECOND, true, true), POOLER_CHECK);
}

static void others_only_watch(void)
{
    begin();
    pooler.led_under = (struct token){ 0 };
    find_role(A, false); /* without a lease */
    CU_ASSERT_EQUAL(pooler_decide(&pooler, &role, NOW), POOLER_REST);
    find_role(B, false);
    CU_ASSERT_EQUAL(pooler_decide(&pooler, &role, NOW), POOLER_REST);
}

static void a_switchover_waits_for_the_pause(void)
{
    begin();
    begin_switchover();
    CU_ASSERT_FALSE(pooler_is_ready(&pooler, &role));
    pooler_observe_begin(&pooler, &role, POOLER_PAUSE, NOW);
    CU_ASSERT_FALSE(pooler_is_ready(&pooler, &role));
    pooler_observe_end(&pooler, true, true, NOW);
    CU_ASSERT(pooler_is_ready(&pooler, &role));
    pause_for = 0; /* the server is being stopped, and still accepts writes */
    find_role(A, true);
    CU_ASSERT_EQUAL(pooler_decide(&pooler, &role, NOW), POOLER_REST);
}

/* The primary restarts under its token, and other nodes have no part in it. */
static void a_restart_pauses_and_resumes(void)
{
    begin();
    pause_for = 4711;
    find_role(A, true);
    CU_ASSERT_FALSE(pooler_is_ready(&pooler, &role));
    CU_ASSERT_EQUAL(do_task(NOW + SECOND, true, true), POOLER_PAUSE);
    CU_ASSERT(pooler_is_ready(&pooler, &role));
    CU_ASSERT_EQUAL(do_task(NOW + SECOND, true, true), POOLER_REST); /* the server still accepts writes */
    pause_for = 0;
    find_role(A, false); /* it is down, or closed to clients */
    CU_ASSERT_EQUAL(do_task(NOW + SECOND, true, true), POOLER_REST);
    find_role(A, true);
    CU_ASSERT_EQUAL(do_task(NOW + SECOND, true, true), POOLER_LEAD);
    CU_ASSERT_EQUAL(do_task(NOW + SECOND, true, true), POOLER_REST);
}

/* A transaction does not end, so the connection was closed. The PgBouncer is still paused. */
static void a_switchover_goes_on_without_an_answer(void)
{
    begin();
    begin_switchover();
    CU_ASSERT_EQUAL(do_task(NOW, false, false), POOLER_PAUSE);
    CU_ASSERT(pooler_is_ready(&pooler, &role));
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_CONNECT);
    CU_ASSERT(pooler_is_ready(&pooler, &role));
    end_switchover(A); /* the target could not take over */
    find_role(A, true);
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_LEAD);
    CU_ASSERT_EQUAL(pooler.paused_for, 0);
}

/* Otherwise the clients would wait for both switchovers. */
static void clients_are_served_between_two_switchovers(void)
{
    begin();
    begin_switchover();
    pooler.led_at_us = NOW;
    CU_ASSERT_EQUAL(do_task(NOW + SECOND / 4, true, true), POOLER_REST);
    CU_ASSERT_FALSE(pooler_is_ready(&pooler, &role));
    CU_ASSERT_EQUAL(do_task(NOW + SECOND / 2, true, true), POOLER_PAUSE);
    CU_ASSERT(pooler_is_ready(&pooler, &role));
}

static void the_old_primary_helps_after_a_while(void)
{
    begin();
    begin_switchover();
    CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_PAUSE);
    end_switchover(B);
    find_role(A, false);
    CU_ASSERT_STRING_EQUAL(role.config, "/etc/pgbouncer/node2.ini");
    CU_ASSERT_EQUAL(do_task(NOW + SECOND, true, true), POOLER_REST);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_CHECK);
    struct pooler before = pooler;
    pooler_observe_config(&pooler, &role, "/etc/pgbouncer/node2.ini", POOLER_MARK_NONE, NOW); /* B has done it */
    CU_ASSERT_EQUAL(do_task(NOW + 10 * SECOND, true, true), POOLER_CHECK);
    pooler = before;
    pooler_observe_config(&pooler, &role, "/etc/pgbouncer/node1.ini", POOLER_MARK_NONE, NOW);
    CU_ASSERT_EQUAL(do_task(NOW + 10 * SECOND, true, true), POOLER_LEAD);
    CU_ASSERT_EQUAL(do_task(NOW + 11 * SECOND, true, true), POOLER_REST);
}

static void the_primary_resumes_while_a_pause_may_arrive(void)
{
    begin();
    for (int64_t at_us = NOW + 5 * SECOND; at_us < NOW + 1000 * SECOND; at_us += 5 * SECOND) {
        CU_ASSERT_EQUAL(do_task(at_us, true, true), POOLER_CHECK);
        pooler_observe_config(&pooler, &role, role.config, POOLER_MARK_PAUSING, at_us);
        CU_ASSERT_EQUAL(do_task(at_us, true, true), POOLER_RESUME);
        CU_ASSERT_EQUAL(do_task(at_us, true, true), POOLER_REST);
        CU_ASSERT_FALSE(pooler_mark_is_stale(&pooler, at_us));
    }
    CU_ASSERT(pooler_mark_is_stale(&pooler, NOW + 1005 * SECOND));
    pooler_observe_config(&pooler, &role, role.config, POOLER_MARK_SETTLED, NOW);
    CU_ASSERT_EQUAL(pooler_decide(&pooler, &role, NOW), POOLER_REST);
    find_role(B, false); /* the pause may be the primary's, for a restart */
    pooler_observe_config(&pooler, &role, role.config, POOLER_MARK_PAUSING, NOW);
    CU_ASSERT_EQUAL(pooler_decide(&pooler, &role, NOW), POOLER_REST);
}

/* The sweep ends, and begins anew when it finds a process that is astray. */
static void processes_on_one_port_are_swept(void)
{
    unsigned connections = 0;

    begin();
    pooler_observe_settings(&pooler, true, false);
    for (; connections < 1000 && do_task(NOW, true, true) == POOLER_CONNECT; connections++)
        CU_ASSERT_EQUAL(do_task(NOW, true, true), POOLER_CHECK);
    CU_ASSERT(connections >= 32 && connections < 1000);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_CONNECT);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_CHECK);
    pooler_observe_config(&pooler, &role, "/etc/pgbouncer/other.ini", POOLER_MARK_NONE, NOW + 5 * SECOND);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_LEAD);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_CONNECT);
}

static void the_operators_setting_comes_back(void)
{
    begin();
    pooler_observe_settings(&pooler, false, true);
    CU_ASSERT_EQUAL(do_task(NOW + SECOND, true, true), POOLER_REST);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_RESTORE);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_REST);
    pooler_observe_outage(&pooler);
    CU_ASSERT_EQUAL(do_task(NOW + 5 * SECOND, true, true), POOLER_LEAD);
}

static const struct unit_test tests[] = {
    { "several processes on one port are all led", processes_on_one_port_are_swept },
    { "the operator's server_login_retry comes back", the_operators_setting_comes_back },
    { "the primary resumes at each check while a PAUSE may still arrive",
      the_primary_resumes_while_a_pause_may_arrive },
    { "the primary leads clients to itself, again after a restart of the PgBouncer", the_primary_leads_to_itself },
    { "a standby, or a primary without a lease, only watches", others_only_watch },
    { "a switchover waits until the clients are paused", a_switchover_waits_for_the_pause },
    { "clients are served between two switchovers in a row", clients_are_served_between_two_switchovers },
    { "a restart pauses and resumes", a_restart_pauses_and_resumes },
    { "a switchover goes on without an answer, and resumes the clients", a_switchover_goes_on_without_an_answer },
    { "the old primary resumes the clients if the new one has not", the_old_primary_helps_after_a_while },
};

const struct unit_suite suite_pooler = UNIT_SUITE("pooler", tests);
