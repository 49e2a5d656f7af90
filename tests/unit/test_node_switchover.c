/* test_node_switchover.c - before a switchover stops the old primary, raftmgrd prepares for it, in a limited time. */
#include "node_views.h"

#include "agreed_steps.h"

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;

/* A is the old primary, and has written its checkpoint for the switchover. */
static void begin_switchover(void)
{
    agreed_four(&cluster, 1);
    struct command command = agreed_switchover(&cluster, B);
    CU_ASSERT_FATAL(agreed_apply(&cluster, &command) == APPLY_OK);
    cluster.operation.timeout_ms = 40000;
    choose_view(0, &cluster, A, &view);
    view.pg.state = PG_PRIMARY;
    view.acting = ACT_NONE;
    view.failed_at_us = 0;
    view.guard_kill_at_us = INT64_MAX;
    view.checkpointed_for = cluster.operation.at;
}

static void decide(int64_t now_us)
{
    view.primary_since_us = now_us; /* no lease was missed */
    node_decide(&cluster, &view, now_us, &plan);
    node_observe_plan(&view, &cluster, &plan, now_us);
}

static void the_stop_waits_for_its_preparation(void)
{
    begin_switchover();
    decide(NOW);
    CU_ASSERT(!plan.prepare_stop && plan.action.kind == ACT_STOP);
    view.prepares_stop = true;
    decide(NOW);
    CU_ASSERT(plan.prepare_stop && plan.action.kind == ACT_NONE);
    node_observe_prepared(&view, &cluster, NULL, NOW);
    decide(NOW);
    CU_ASSERT(!plan.prepare_stop && plan.action.kind == ACT_STOP);
    CU_ASSERT(plan.action.ends_idle && plan.action.spares_short);
    view.holds_clients = true;
    decide(NOW);
    CU_ASSERT(plan.action.kind == ACT_STOP && !plan.action.ends_idle && plan.action.spares_short);
}

/* R52: the server goes on, and no stop is ever reported for this switchover. */
static void a_refusal_calls_the_switchover_off(void)
{
    begin_switchover();
    view.prepares_stop = true;
    decide(NOW);
    node_observe_prepared(&view, &cluster, "no", NOW);
    decide(NOW);
    CU_ASSERT(!plan.prepare_stop && plan.action.kind != ACT_STOP && plan.command_count > 0);
    CU_ASSERT(plan.commands[0].kind == COMMAND_CALL_OFF && plan.fence.token.no == 0);
    CU_ASSERT_EQUAL(plan.commands[0].call_off.switchover_at, cluster.operation.at);
    view.pg.state = PG_STOPPED; /* it has crashed before the log has the refusal */
    view.stopped_at = cluster.version;
    decide(NOW);
    CU_ASSERT(!plan.fence.stopped && plan.action.kind == ACT_NONE);
}

/* R52: the server crashed during the preparation, and its stop was reported. An election may follow at any moment. */
static void a_reported_stop_is_not_called_off(void)
{
    begin_switchover();
    view.prepares_stop = true;
    decide(NOW);
    view.pg.state = PG_STOPPED;
    decide(NOW);
    CU_ASSERT(plan.fence.stopped);
    node_observe_prepared(&view, &cluster, "no", NOW);
    decide(NOW);
    CU_ASSERT(plan.fence.stopped && plan.command_count == 0);
}

static void the_preparation_has_a_limit(void)
{
    begin_switchover();
    view.prepares_stop = true;
    decide(NOW);
    decide(NOW + 23 * SECOND + SECOND / 2);
    CU_ASSERT(plan.prepare_stop && plan.wake_at_us == NOW + 24 * SECOND);
    decide(NOW + 24 * SECOND);
    CU_ASSERT(!plan.prepare_stop && plan.action.kind == ACT_STOP);
}

/* The checkpoint ends with this code, and a status query shows that. */
static void end_checkpoint(int code, int64_t now_us)
{
    node_observe_result(&view, &cluster, &(struct pg_result){ .kind = ACT_CHECKPOINT, .code = code }, now_us);
    view.acting = ACT_NONE;
    view.acted_at_us = view.failed_at_us = 0;
}

static void begin_checkpoint(void)
{
    view.checkpointed_for = 0;
    decide(NOW);
    CU_ASSERT_FATAL(plan.action.kind == ACT_CHECKPOINT && plan.action.hands_over);
    node_observe_start(&view, &cluster, &plan, NOW);
}

/* A checkpoint after a promotion prepares no target. */
static void an_earlier_checkpoint_does_not_count(void)
{
    begin_switchover();
    view.checkpointed_for = 0;
    struct cluster before = cluster;
    before.operation = (struct operation){ 0 };
    node_observe_start(&view, &before, &(struct node_plan){ .action.kind = ACT_CHECKPOINT }, NOW);
    end_checkpoint(-ERR_CANCELED, NOW);
    decide(NOW);
    CU_ASSERT(plan.action.kind == ACT_CHECKPOINT && plan.action.hands_over);
}

static void a_checkpoint_without_end_calls_it_off(void)
{
    begin_switchover();
    begin_checkpoint();
    end_checkpoint(-ERR_TIMEOUT, NOW + 20 * SECOND);
    decide(NOW + 20 * SECOND);
    CU_ASSERT(plan.action.kind != ACT_STOP && plan.command_count > 0 && plan.commands[0].kind == COMMAND_CALL_OFF);
}

/* The leader begins a failover 10 s after the limit. */
static void the_shutdown_ends_within_the_limit(void)
{
    static const struct {
        int64_t limit_s, used_s, fast_s;
    } rows[] = { { 40, 1, 20 }, { 40, 34, 11 }, { 300, 1, 150 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_switchover();
        cluster.operation.timeout_ms = (uint32_t)rows[i].limit_s * 1000;
        begin_checkpoint();
        end_checkpoint(0, NOW + SECOND);
        decide(NOW + rows[i].used_s * SECOND);
        CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.stop_fast_us == rows[i].fast_s * SECOND);
        CU_ASSERT(plan.action.timeout_us > plan.action.stop_fast_us);
    }
}

/* The old primary has stopped, and has reported its end of WAL. */
static void report_the_stop(bool clean)
{
    begin_switchover();
    view.pg.state = PG_STOPPED;
    view.pg.end_final = view.pg.was_primary = true;
    view.pg.clean = clean;
    view.want_primary_data = false;
    decide(NOW);
    CU_ASSERT_FATAL(plan.fence.stopped && plan.fence.data && plan.fence.clean == clean);
}

static void the_last_wal_is_served_by_a_standby(void)
{
    report_the_stop(true);
    const struct lsn end = plan.fence.end;
    decide(NOW);
    CU_ASSERT(plan.action.kind == ACT_NONE);
    view.want_primary_data = true;
    decide(NOW);
    CU_ASSERT_FATAL(plan.action.kind == ACT_START_STANDBY && plan.action.conf.upstream == 0);
    node_observe_start(&view, &cluster, &plan, NOW);
    view.acting = ACT_NONE;
    view.pg.state = PG_STANDBY;
    view.want_primary_data = false;
    decide(NOW);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.guard == WISH_STANDBY && !plan.lease);
    CU_ASSERT(plan.fence.stopped && plan.fence.clean && plan.fence.end.at == end.at);
    view.pg.state = PG_PRIMARY; /* somebody has promoted it */
    decide(NOW);
    CU_ASSERT(plan.action.kind == ACT_KILL && !plan.fence.stopped);
}

static void only_a_clean_stop_serves_its_last_wal(void)
{
    report_the_stop(false);
    view.want_primary_data = true;
    decide(NOW);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.fence.stopped);
}

static void a_standby_of_another_program_is_stopped(void)
{
    report_the_stop(true);
    view.want_primary_data = true;
    view.pg.state = PG_STANDBY;
    decide(NOW);
    CU_ASSERT(plan.action.kind == ACT_STOP && !plan.fence.stopped);
}

static const struct unit_test tests[] = {
    { "on request, the old primary serves its last WAL as a standby", the_last_wal_is_served_by_a_standby },
    { "after a crash it does not serve its last WAL", only_a_clean_stop_serves_its_last_wal },
    { "a standby that another program has started is stopped", a_standby_of_another_program_is_stopped },
    { "a checkpoint from before the switchover does not count", an_earlier_checkpoint_does_not_count },
    { "a checkpoint that does not end calls the switchover off", a_checkpoint_without_end_calls_it_off },
    { "the shutdown ends within the time limit", the_shutdown_ends_within_the_limit },
    { "the server stops when raftmgrd is prepared", the_stop_waits_for_its_preparation },
    { "a refusal calls the switchover off, and the server goes on", a_refusal_calls_the_switchover_off },
    { "a reported stop is not called off", a_reported_stop_is_not_called_off },
    { "the preparation takes three fifths of the time limit at most", the_preparation_has_a_limit },
};

const struct unit_suite suite_node_switchover = UNIT_SUITE("node_switchover", tests);
