/* warm_keeper.c - see warm_keeper.h. */
#include "daemon/keepers/warm_keeper.h"

#include "base/clock.h"
#include "core/assess/outlook.h"
#include "daemon/common/event_log.h"
#include "member/warmth.h"
#include "pg/files/warm_order.h"

#define ROUND_LIMIT_MS 900000
#define AFTER_KILL_US 2000000

static void keeper_publish(struct warm_keeper *keeper)
{
    if (manager_warmth(keeper->manager, &keeper->report))
        crank_wake(keeper->crank);
}

static void keeper_take_line(void *ctx, const char *line)
{
    struct warm_keeper *keeper = ctx;

    if (line[0]) {
        (void)warm_round_read(&keeper->heard, line); /* a newer worker may say more */
        return;
    }
    keeper->told = keeper->heard;
    keeper->heard = (struct warm_round){ 0 };
    /* The last figures stay until there are new ones. Only a switchover must not go by them. */
    if (keeper->killed || (keeper->told.state == WARM_UNKNOWN && !keeper->hurried))
        return;
    warmth_report(&keeper->told, &keeper->report);
    keeper->report.hurried = keeper->hurried;
    keeper_publish(keeper);
}

static uint32_t keeper_count_standbys(const struct assessment *members)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < members->count; i++)
        count += members->members[i].verdict == VERDICT_READY;
    return count > 0 ? count : 1;
}

static void keeper_take_end(void *ctx, const struct child_end *end)
{
    struct warm_keeper *keeper = ctx;
    const struct manager_snapshot now = manager_snapshot(keeper->manager);

    keeper->run = NULL;
    crank_wake(keeper->crank);
    if (keeper->killed)
        return;
    if (end->problem[0]) {
        if (keeper->report.state != WARM_FAILED)
            event_log(EVENT_WARM_FAILED, "error=%s", log_quoted(end->problem).text);
        keeper->told = (struct warm_round){ .state = WARM_FAILED };
        warmth_report(&keeper->told, &keeper->report);
    }
    warmth_schedule(&keeper->schedule, &keeper->told, now.report->replayed.at, keeper_count_standbys(now.members),
                    clock_boot_us());
}

static void keeper_begin(struct warm_keeper *keeper, int32_t primary_id, int64_t now_us)
{
    static struct warm_order order;
    const struct path program = child_worker_path();
    const char *const argv[] = { program.text, WARM_OPTION, NULL };
    AUTO(buf) input = { .max = WARM_ORDER_BYTES_MAX };
    const struct child_spec spec = {
        .argv = argv, .input = &input, .line = keeper_take_line, .timeout_ms = ROUND_LIMIT_MS
    };

    pg_config_take(&order.config, keeper->settings);
    order.primary_id = primary_id;
    order.hurried = keeper->hurried;
    order.refreshes = now_us >= keeper->schedule.refresh_us && !keeper->hurried;
    warm_order_write(&order, &input);
    assert(!input.failed);
    keeper->heard = keeper->told = (struct warm_round){ 0 };
    keeper->killed = false;
    keeper->run = child_run(&keeper->pool, &spec, keeper_take_end, keeper);
}

static void keeper_stop(struct warm_keeper *keeper, int64_t again_us)
{
    if (!keeper->run || keeper->killed)
        return;
    keeper->killed = true;
    keeper->schedule.due_us = keeper->schedule.early_us = again_us;
    child_stop(keeper->run);
}

static bool keeper_is_awaited(const struct assessment *members, const struct assessed *self)
{
    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (row->report && row->report->warm.awaits == (uint32_t)(self - members->members) + 1)
            return true;
    return false;
}

/*
 * Under load, chance decides which standby is the most advanced one in a failover. So each one warms that could be
 * elected. A switchover may choose another one.
 */
static bool keeper_may_warm(const struct manager_snapshot *now, const struct assessed *self, bool awaited)
{
    const struct report *primary = assessment_report(now->members, now->cluster->primary.node_id);

    return cluster_is_at_rest(now->cluster) && !cluster_follows(now->cluster) && !work_owns_data(&now->node->work) &&
           primary && primary->pg_state == PG_PRIMARY && primary->warm.state != WARM_OFF &&
           now->report->pg_state == PG_STANDBY && (awaited || !outlook_find_obstacle(self));
}

/* Another primary has other hot pages, and a server that has started again may be on a host that has, too. */
static void keeper_note_changes(struct warm_keeper *keeper, const struct manager_snapshot *now, bool awaited,
                                int64_t now_us)
{
    const bool small = keeper->report.state == WARM_SMALL;

    if (!small && (!token_is(keeper->token, now->cluster->primary.token) ||
                   keeper->server_started_us != now->report->server_started_us || (awaited && !keeper->hurried))) {
        keeper_stop(keeper, now_us);
        keeper->schedule = (struct warm_schedule){ 0 };
    }
    if (keeper->hurried && !awaited)
        keeper_stop(keeper, now_us);
    keeper->token = now->cluster->primary.token;
    keeper->server_started_us = now->report->server_started_us;
    keeper->hurried = awaited;
}

static void keeper_steer(struct warm_keeper *keeper, int64_t now_us)
{
    const struct manager_snapshot now = manager_snapshot(keeper->manager);
    const struct assessed *self = assessment_member(now.members, keeper->settings->node_id);
    const bool awaited = self && keeper_is_awaited(now.members, self);
    const bool small = keeper->report.state == WARM_SMALL;

    keeper->report.hurried = keeper->report.hurried && awaited;
    if (!self || !keeper_may_warm(&now, self, awaited)) {
        keeper_stop(keeper, now_us + AFTER_KILL_US);
        const struct report *primary = assessment_report(now.members, now.cluster->primary.node_id);
        if (!small && (now.report->pg_state != PG_STANDBY || (primary && primary->warm.state == WARM_OFF))) {
            keeper->report = (struct warm_report){ .state = WARM_UNKNOWN };
            keeper->schedule.due_us = 0;
        }
        return;
    }
    keeper_note_changes(keeper, &now, awaited, now_us);
    if (assess_unreplayed(now.report) > WARM_UNREPLAYED_BYTES) {
        keeper_stop(keeper, now_us + AFTER_KILL_US);
        if (!small && (awaited || warmth_is_due(&keeper->schedule, 0, now_us)))
            keeper->report.state = WARM_YIELDS;
    } else if (!keeper->run && warmth_is_due(&keeper->schedule, now.report->replayed.at, now_us)) {
        if (keeper->report.state == WARM_YIELDS)
            keeper->report.state = WARM_UNKNOWN;
        keeper_begin(keeper, now.cluster->primary.node_id, now_us);
    }
}

void warm_keeper_turn(struct warm_keeper *keeper, int64_t now_us)
{
    if (keeper->settings->keep_warm) {
        if (keeper->report.state == WARM_OFF)
            keeper->report.state = WARM_UNKNOWN;
        keeper_steer(keeper, now_us);
    } else {
        keeper_stop(keeper, now_us);
        keeper->schedule = (struct warm_schedule){ 0 };
        keeper->report = (struct warm_report){ .state = WARM_OFF };
    }
    keeper_publish(keeper);
}

void warm_keeper_close(struct warm_keeper *keeper)
{
    if (keeper->run)
        child_abandon(keeper->run);
    keeper->run = NULL;
}
