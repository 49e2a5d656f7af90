/* switchover.c - the old primary of a switchover, until it has reported its stop (G5). */
#include "core/node/facts/facts.h"
#include "core/node/facts/others_wal.h"
#include "core/node/facts/permission.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/guard.h"
#include "core/node/steps/steps.h"

#define DECODERS_US INT64_C(25000000)

/* The node has reported its stop or its data under the reserved token. */
static bool switchover_has_report(const struct node_turn *turn, struct token reserved)
{
    const struct fence_report *report = &turn->view->fence;

    return token_is(report->token, reserved) && (report->stopped || report->data);
}

/*
 * The server has stopped for this switchover, and another program has started it since. No program may do so while the
 * switchover is open (R27).
 */
static bool started_again(const struct node_turn *turn, struct token reserved)
{
    const struct node_view *view = turn->view;
    bool server = view->pg.state == PG_STARTING || view->pg.state == PG_STANDBY || view->pg.state == PG_PRIMARY;
    bool stopped = view->stop_watched && view->stopped_at >= turn->cluster->operation.at;

    return switchover_has_report(turn, reserved) ? node_pg_runs(&view->pg) : server && stopped;
}

/*
 * A standby adds no WAL of its own, so the report about its WAL stays true. A server in another state may have written
 * WAL.
 */
static void stop_again(struct node_turn *turn, struct token reserved)
{
    const struct node_view *view = turn->view;

    if (view->pg.state == PG_STANDBY && switchover_has_report(turn, reserved))
        turn->plan->fence = view->fence;
    turn->plan->fence.token = reserved;
    turn->plan->fence.stopped = false;
    if (node_may_become_primary(view) || view->pg.state == PG_ORPHANS) {
        node_kill(turn, WHY_UNPERMITTED_PRIMARY);
        return;
    }
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 5000000;
    node_because(turn, WHY_SWITCHOVER_STOP, "another program has started its server again");
}

/* The old primary has stopped: reports this, and its end of WAL. */
static void report_stop(struct node_turn *turn, struct token reserved)
{
    const struct node_view *view = turn->view;
    const struct fence_report *before = &view->fence;
    struct fence_report *report = &turn->plan->fence;
    bool whole = view->pg.state == PG_STOPPED;

    report->token = reserved;
    if (whole && view->pg.end_final && (view->pg.clean || view->pg.was_primary)) {
        report->clean = view->pg.clean;
        node_report_data(turn);
    } else if (whole && token_is(before->token, reserved) && before->clean && before->data &&
               directory_is(before->directory, view->directory)) {
        *report = *before; /* the server has only been a standby since */
    } else if (whole) {
        /*
         * This end of WAL is only a lower bound. The data directory meets the requirements by its identity, and only
         * this node can be elected from it.
         */
        report->directory = view->directory;
        report->timeline = view->pg.timeline;
        report->end = view->pg.end;
    }
    report->stopped = true;
    turn->plan->guard = WISH_STANDBY;
    node_because(turn, WHY_SWITCHOVER_WAIT, NULL);
}

/*
 * After a clean stop, the leader may ask for the last WAL again, because a lossy link has broken the target's stream.
 * The server is then started as a standby without an upstream, to which the target reconnects. As in a failover, such a
 * server adds no WAL and cannot write, so the report of the stop stays true (G5.2). Returns whether this applies.
 */
static bool serves_last_wal(struct node_turn *turn, struct token reserved)
{
    const struct node_view *view = turn->view;
    const struct fence_report *before = &view->fence;
    const bool begun = view->acting_why == WHY_SWITCHOVER_WAIT && view->acting_in == turn->cluster->operation.at;
    const bool due = view->want_primary_data && view->pg.state == PG_STOPPED && view->acting == ACT_NONE;
    const bool runs = view->acting == ACT_START_STANDBY || view->pg.state == PG_STANDBY;
    struct pg_conf conf;

    if (!token_is(before->token, reserved) || !before->stopped || !before->clean || !before->data ||
        !directory_is(before->directory, view->directory) || !(begun ? runs : due) || node_may_become_primary(view))
        return false;
    if (!begun || view->acting == ACT_START_STANDBY) {
        node_conf_detached(turn, &conf);
        node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf)->confirm_us =
            CONFIRM_TIMEOUT_US;
    }
    turn->plan->fence = *before;
    turn->plan->guard = WISH_STANDBY;
    node_because(turn, WHY_SWITCHOVER_WAIT, "sends its last WAL again, as a standby");
    return true;
}

/*
 * This node refuses the switchover. It has not reported a stop for it, and never will: an election might rely on that
 * report after the server has gone on (R52).
 */
static bool calls_off(struct node_turn *turn, struct token reserved)
{
    const struct node_view *view = turn->view;
    const struct operation *operation = &turn->cluster->operation;

    if (view->refused_for != operation->at || switchover_has_report(turn, reserved))
        return false;
    struct command_call_off *call_off = &node_propose(turn, COMMAND_CALL_OFF)->call_off;
    call_off->switchover_at = operation->at;
    (void)text_copy(call_off->reason, sizeof call_off->reason, view->refusal);
    node_primary(turn);
    return true;
}

/* raftmgrd prepares clients for the stop of the server. This takes three fifths of the time limit at most. */
static bool prepares_stop(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct operation *operation = &turn->cluster->operation;
    int64_t end_us = view->preparing_since_us + (int64_t)operation->timeout_ms * 600;
    bool begun = view->preparing_for == operation->at;

    if (!view->prepares_stop || view->prepared_for == operation->at || (begun && turn->now_us >= end_us))
        return false;
    if (begun && end_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = end_us;
    turn->plan->prepare_stop = true;
    node_because(turn, WHY_SWITCHOVER_STOP, "clients are being prepared for it");
    return true;
}

/* A logical slot outlives an upgrade only if its consumer has confirmed all WAL. It gets half of the time to spare. */
static int64_t decoders_patience_us(const struct change *change)
{
    int64_t spare_us = ((int64_t)change->wish.max_pause_ms - change->pause_ms) * 500;

    if (change->phase != PHASE_STOPPING || change->wish.kind != CHANGE_UPGRADE)
        return 0;
    return change->wish.max_pause_ms == 0 || spare_us > DECODERS_US ? DECODERS_US : spare_us > 0 ? spare_us : 1;
}

/*
 * The checkpoint, or else the shutdown, of a switchover. Each may take half of the time limit. The server is down
 * before the leader gives the switchover up, so that it can be elected again (G5).
 */
static void hand_over(struct node_turn *turn, enum act_kind kind)
{
    const struct operation *operation = &turn->cluster->operation;
    /* An upgrade or a restore has no target. An upgrade waits for all standbys, and both let the archiver end. */
    const struct member *target =
        operation->to != operation->from ? cluster_member(turn->cluster, operation->to) : NULL;
    int64_t half_us = (int64_t)operation->timeout_ms * 500;
    int64_t used_us = turn->view->operation_seen == operation->at ? turn->now_us - turn->view->operation_since_us : 0;
    int64_t overtime_us = node_limit_us(turn, WAIT_SWITCHOVER) / 2; /* the other half is for the election */
    int64_t left_us = 2 * half_us > used_us ? 2 * half_us - used_us + overtime_us : overtime_us;
    int64_t fast_us = left_us < half_us ? left_us : half_us;
    struct pg_action *action = node_want(turn, kind, kind == ACT_STOP ? fast_us + STOP_TIMEOUT_US : half_us, NULL);

    action->stop_fast_us = kind == ACT_STOP ? fast_us : 0;
    action->rest_archiver = target && wal_report_takes_archive(turn->cluster, turn->view, operation->to);
    action->hands_over = action->read_end = target != NULL;
    action->ends_idle = target && !turn->view->holds_clients;
    action->planned = action->spares_short = true;
    action->decoders_us = kind == ACT_STOP ? decoders_patience_us(&turn->cluster->change) : 0;
    action->clients_wait =
        target || (turn->cluster->change.wish.kind == CHANGE_RESTORE && !cluster_demotes(turn->cluster));
    if (target)
        (void)text_copy(action->slots[action->slot_count++], NAME_SIZE, member_slot(target).text);
    node_because(turn, WHY_SWITCHOVER_STOP, kind == ACT_STOP ? NULL : "writes a checkpoint before the shutdown");
}

/*
 * During a switchover the old primary keeps its lease while it writes a checkpoint and shuts down. It reports the stop
 * under the reserved token. If the stop was not clean, the end of its WAL is read from disk. Unless the target has all
 * of that, the leader elects the old primary again (R21, R27).
 */
void node_switchover_primary(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct operation *operation = &turn->cluster->operation;
    struct token reserved = { turn->cluster->token.no + 1 };

    assert(operation->kind == OPERATION_SWITCHOVER && operation->from == view->node_id);
    if (calls_off(turn, reserved))
        return;
    turn->plan->fence.token = reserved;
    if (serves_last_wal(turn, reserved))
        return;
    if (started_again(turn, reserved)) {
        stop_again(turn, reserved);
        return;
    }
    if (node_pg_runs(&view->pg)) {
        turn->plan->lease = true;
        if (lease_valid(&view->lease, turn->cluster, turn->now_us)) {
            node_guard_by_lease(turn);
        } else if (view->pg.state == PG_PRIMARY && node_lease_missed(turn)) {
            turn->plan->trouble = TROUBLE_GIVING_UP;
            node_kill(turn, WHY_PRIMARY_NO_LEASE);
            return;
        }
        /* If its checkpoint or shutdown does not end, the leader begins a failover (leader_switchover()). */
        turn->care.trouble = TELLS_HANG;
        if (view->pg.state == PG_PRIMARY && view->checkpointed_for != operation->at)
            hand_over(turn, ACT_CHECKPOINT);
        else if (view->pg.state != PG_PRIMARY || !prepares_stop(turn))
            hand_over(turn, ACT_STOP);
        return;
    }
    if (view->acting == ACT_NONE) {
        report_stop(turn, reserved);
        return;
    }
    if (token_is(view->fence.token, reserved))
        turn->plan->fence = view->fence;
    turn->plan->fence.stopped = false;
    node_because(turn, WHY_SWITCHOVER_STOP, NULL);
}
