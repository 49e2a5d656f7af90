/* test_node_restart.c - an operator restarts PostgreSQL on a node: rmctl restart. */
#include "core/node/facts/listening.h"
#include "core/node/facts/slots.h"
#include "core/node/observe/observe.h"
#include "held_lease.h"

/* The server has the settings that its role wants, and nothing else to do. */
static void settle(const struct cluster *cluster, struct node_view *view, struct node_plan *plan)
{
    view->pg.answering = view->pg.can_rewind = true;
    view->pg.timeline = cluster->primary.timeline;
    view->checkpointed_under = cluster->token;
    view->slots_at_us = NOW;
    view->slots_for = node_slots(cluster, view->node_id);
    for (int i = 0; i < 3; i++) {
        node_decide(cluster, view, NOW, plan);
        if (plan->action.kind == ACT_NONE)
            return;
        view->pg.conf = plan->action.conf;
        view->pg.conf_present = view->pg.conf_loaded = true;
        view->pg.receiver = view->pg.receiver_streaming = view->pg.conf.upstream != 0;
    }
    CU_FAIL("the node does not come to rest");
}

static void settle_primary(struct cluster *cluster, struct node_view *view, struct node_plan *plan)
{
    *view = (struct node_view){ .node_id = A };
    active(cluster);
    look_at(cluster, view, plan);
    hold_lease(cluster, view);
    view->pg.state = PG_PRIMARY;
    settle(cluster, view, plan);
}

/*
 * An operator restarts the primary. It writes a checkpoint, stops in good order, and reports itself as down, not as
 * failed: then the leader starts it in place. A crash before that is a failure.
 */
static void a_restart_is_no_failure(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    const struct pg_result written = { .kind = ACT_CHECKPOINT };
    const struct pg_result canceled = { .kind = ACT_CHECKPOINT, .code = -(int)ERR_CANCELED };
    struct pg_status seen;

    settle_primary(&cluster, &view, &plan);
    seen = view.pg;
    seen.state = PG_STOPPED;
    seen.clean = seen.was_primary = true;

    node_observe_restart(&view, NOW + SECOND);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.why == WHY_SERVER_RESTARTS && plan.action.kind == ACT_CHECKPOINT && plan.lease);
    view.acting = ACT_CHECKPOINT;
    view.pg.conf_present = false; /* other settings are needed: they do not wait for the checkpoint */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.cancel);
    (void)node_observe_result(&view, &cluster, &canceled, NOW);
    CU_ASSERT_EQUAL(view.restart, RESTART_CHECKPOINT);
    view.pg.conf_present = true;
    view.acted_at_us = 0;
    (void)node_observe_result(&view, &cluster, &written, NOW);
    view.acting = ACT_NONE;
    view.acted_at_us = 0;
    view.pg.write_failed = true; /* its sessions are ended */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.stop_fast_us > 0 && plan.trouble == TROUBLE_NONE);
    seen.state = PG_ORPHANS; /* its last processes end a moment after the postmaster */
    node_observe_status(&view, &cluster, &seen, NOW);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.trouble, TROUBLE_NONE);
    seen.state = PG_STOPPED;
    node_observe_status(&view, &cluster, &seen, NOW);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.trouble == TROUBLE_DOWN && plan.healthy);
    seen.state = PG_STARTING; /* a large server needs longer than failure_timeout */
    node_observe_status(&view, &cluster, &seen, NOW);
    node_decide(&cluster, &view, NOW + 9 * SECOND, &plan);
    CU_ASSERT_TRUE(plan.healthy);
    node_decide(&cluster, &view, NOW + 10 * SECOND, &plan);
    CU_ASSERT_FALSE(plan.healthy);

    seen.state = PG_PRIMARY;
    node_observe_status(&view, &cluster, &seen, NOW);
    seen.state = PG_STOPPED;
    node_observe_status(&view, &cluster, &seen, NOW);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.trouble, TROUBLE_STOPPED);
}

/* raftmgrd pauses the clients of PgBouncers. If that takes longer than the order lasts, nobody expects the restart. */
static void a_restart_waits_for_its_clients(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    const struct pg_result written = { .kind = ACT_CHECKPOINT };

    settle_primary(&cluster, &view, &plan);
    view.prepares_stop = true;
    for (int64_t waited_us = 0; waited_us <= SECOND; waited_us += SECOND) {
        node_observe_restart(&view, NOW + SECOND);
        (void)node_observe_result(&view, &cluster, &written, NOW);
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT(plan.action.kind != ACT_STOP && plan.lease);
        node_observe_prepared(&view, &cluster, NULL, NOW + waited_us);
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind == ACT_STOP, waited_us == 0);
        CU_ASSERT_EQUAL(plan.action.spares_short, waited_us == 0);
        CU_ASSERT_EQUAL(plan.action.ends_idle, waited_us == 0);
        view.service.report.repairs = view.holds_clients = true;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT(!plan.action.spares_short && !plan.action.ends_idle);
        view.service.report.repairs = view.holds_clients = false;
        view.restart = RESTART_NONE;
    }
    node_observe_restart(&view, NOW + SECOND);
    (void)node_observe_result(&view, &cluster, &written, NOW);
    cluster.operation.kind = OPERATION_FAILOVER;
    node_observe_state(&view, &cluster);
    CU_ASSERT_EQUAL(view.restart, RESTART_NONE);
}

/* After a failover or switchover, the node may have another role. After the time of the order, nobody expects it. */
static void a_restart_ends_with_its_reason(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    view = (struct node_view){ .node_id = B };
    active(&cluster);
    look_at(&cluster, &view, &plan);
    view.pg.state = PG_STANDBY;
    view.pg.conf_present = view.pg.conf_loaded = view.pg.receiver = view.pg.receiver_streaming = true;
    view.pg.conf.upstream = A;
    view.pg.conf.token = cluster.primary.token;
    settle(&cluster, &view, &plan);
    node_observe_restart(&view, NOW + SECOND);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.stop_fast_us > 0);
    cluster.operation.kind = OPERATION_SWITCHOVER;
    cluster.operation.from = A;
    cluster.operation.to = B;
    node_observe_state(&view, &cluster);
    CU_ASSERT_EQUAL(view.restart, RESTART_NONE);
    cluster.operation.kind = OPERATION_NONE;
    node_observe_restart(&view, NOW + SECOND);
    node_decide(&cluster, &view, NOW + SECOND, &plan);
    CU_ASSERT_NOT_EQUAL(plan.action.kind, ACT_STOP);
}

/* The restart may be the remedy for the action that fails. */
static void a_restart_waits_for_no_failing_action(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    const struct pg_result failed = { .kind = ACT_CONFIGURE, .code = -(int)ERR_TIMEOUT };

    settle_primary(&cluster, &view, &plan);
    view.pg.conf_loaded = false;
    node_observe_restart(&view, NOW + SECOND);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_CONFIGURE);
    (void)node_observe_result(&view, &cluster, &failed, NOW);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_CHECKPOINT && plan.why == WHY_SERVER_RESTARTS);
}

/* The plan after the server has been seen like this for a minute. */
static void decide_unheard(const struct cluster *cluster, struct node_view *view, enum listening listening,
                           struct node_plan *plan)
{
    struct pg_status seen = view->pg;

    seen.listening = listening;
    node_observe_status(view, cluster, &seen, NOW - 60 * SECOND);
    service_observe(view, cluster, NOW);
    node_decide(cluster, view, NOW, plan);
}

static void only_a_lasting_silence_has_effects(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    static const struct report standby = { .upstream = A, .receiver_streaming = true };

    settle_primary(&cluster, &view, &plan);
    view.listening = (struct listening_memory){ .last = LISTENING_NO_ADDRESS, .since_us = NOW - 5 * SECOND };
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(!plan.restart && plan.trouble == TROUBLE_NONE);
    decide_unheard(&cluster, &view, LISTENING_UNKNOWN, &plan);
    CU_ASSERT(!plan.restart && plan.trouble == TROUBLE_NONE);
    view.reports[1] = &standby;
    decide_unheard(&cluster, &view, LISTENING_NO_ADDRESS, &plan);
    CU_ASSERT(!plan.restart && plan.trouble == TROUBLE_NONE);
    view.reports[1] = NULL;
    decide_unheard(&cluster, &view, LISTENING_NOT, &plan);
    CU_ASSERT(plan.restart && plan.trouble == TROUBLE_NONE);
    cluster.pause = PAUSE_ON;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_FALSE(plan.restart);
    cluster.pause = PAUSE_OFF;
    decide_unheard(&cluster, &view, LISTENING_NO_ADDRESS, &plan);
    CU_ASSERT(!plan.restart && plan.trouble == TROUBLE_UNHEARD && plan.healthy);
    view.service.spent = HINDERED(NETWORK); /* another failover has chosen this node again */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.trouble, TROUBLE_NONE);
}

static void a_host_without_connections_believes_its_standby(void)
{
    static struct node_view view = { .node_id = A };
    static struct report standby = { .upstream = A,
                                     .receiver_streaming = true,
                                     .pg_state = PG_STANDBY,
                                     .pg_answering = true,
                                     .service.shut_out = true };
    static struct pg_status seen = { .state = PG_PRIMARY, .listening = LISTENING_YES, .login = LOGIN_UNREACHED };

    view.reports[1] = &standby;
    for (int second = 0; second <= 6; second++) {
        CU_ASSERT_EQUAL(listening_fault(&view.listening), second <= 5 ? LISTENING_UNKNOWN : LISTENING_BLOCKED);
        listening_observe(&view, &seen, false, NOW + second * SECOND);
    }
    standby.pg_answering = false; /* the standby's firewall drops its own logins too */
    CU_ASSERT_EQUAL(listening_count_shut_out(&view), 0);
    standby.pg_answering = true;
    problems_add(&standby.problems, PROBLEM_OWN_LOGIN_FAILS, "or it rejects them");
    CU_ASSERT_EQUAL(listening_count_shut_out(&view), 0);
    standby.problems.count = 0;
    seen.login = LOGIN_WORKS;
    listening_observe(&view, &seen, false, NOW + 7 * SECOND);
    CU_ASSERT_EQUAL(listening_count_shut_out(&view), 0);
}

static void a_primary_writes_other_names_into_its_settings(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    char *const names[] = { view.pg.conf.sync_names[0], view.pg.conf.awaited_slots };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        settle_primary(&cluster, &view, &plan);
        names[i][0] = 'x';
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, ACT_CONFIGURE);
    }
}

/* A standby that streams from A has begun this action, and then A is fenced. */
static void fence_during(struct cluster *cluster, struct node_view *view, enum act_kind kind)
{
    active(cluster);
    choose_view(0, cluster, B, view);
    view->pg.state = PG_STANDBY;
    view->pg.conf_present = view->pg.receiver = true;
    view->pg.conf.token = cluster->token;
    view->pg.stopping = kind == ACT_STOP;
    view->fetch_from = 0;
    begin(cluster, view, kind, NOW);
    view->acting_why = kind == ACT_STOP ? WHY_STOPPED_BY_HAND : WHY_STANDBY;
    fenced(cluster);
}

static void actions_yield_to_a_failover(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    for (enum act_kind kind = ACT_ADOPT; kind <= ACT_TAKE_BACK; kind++) {
        fence_during(&cluster, &view, kind);
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.cancel, kind != ACT_KILL);
    }
    fence_during(&cluster, &view, ACT_STOP);
    view.acting = ACT_NONE;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.planned && plan.action.stop_fast_us <= 10 * SECOND);
    node_observe_start(&view, &cluster, &plan, NOW);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_FALSE(plan.cancel); /* the failover's own stop */

    fence_during(&cluster, &view, ACT_STOP);
    view.pg.state = PG_STOPPED; /* it only reads the WAL */
    view.pg.stopping = false;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_FALSE(plan.cancel);

    fence_during(&cluster, &view, ACT_STOP);
    active(&cluster);
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_FALSE(plan.cancel);
    view.acting = ACT_NONE;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && !plan.action.planned);
}

static const struct unit_test tests[] = {
    { "a standby's actions yield to a failover", actions_yield_to_a_failover },
    { "a restart waits for no action that fails", a_restart_waits_for_no_failing_action },
    { "a server is restarted or replaced only when nobody has reached it for a while",
      only_a_lasting_silence_has_effects },
    { "a restart that an operator orders is no failure", a_restart_is_no_failure },
    { "a restart waits until its clients are paused", a_restart_waits_for_its_clients },
    { "a restart that has not begun ends with an operation or its time", a_restart_ends_with_its_reason },
    { "a host without connections believes its standby", a_host_without_connections_believes_its_standby },
    { "a primary writes other names into its settings", a_primary_writes_other_names_into_its_settings },
};

const struct unit_suite suite_node_restart = UNIT_SUITE("node_restart", tests);
