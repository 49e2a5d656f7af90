/*
 * fenced.c - a member under a FENCE that it has applied (R4, R5, R13).
 *
 * The old primary gives up its lease and its pending actions, stops at once, and only then reports. Its server starts
 * again only while the leader asks for its data: without an upstream, to find its end of WAL. A standby disconnects
 * from its primary for good and reports its end of WAL on disk. Each report is derived from the newest status query. So
 * a WAL receiver that appears later takes the report back.
 */
#include "core/node/node.h"

#include "core/log/generation.h"
#include "core/node/wal_report.h"

#include "base/text.h"

#define ADVANCE_MEMBERS_MAX 7
#define DECODERS_US INT64_C(25000000)

static void report_data(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    struct fence_report *report = &turn->plan->fence;

    report->data = true;
    report->directory = turn->view->directory;
    report->timeline = pg->timeline;
    report->end = pg->end;
}

static void carry_report(struct node_turn *turn)
{
    struct fence_report *report = &turn->plan->fence;

    report->token = turn->cluster->token;
    if (token_is(turn->view->fence.token, report->token)) {
        report->stopped = turn->view->fence.stopped;
        report->clean = turn->view->fence.clean;
    }
}

/* The settings file, in force or not. */
static bool names_no_upstream(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    return pg->conf_present && pg->conf.upstream == 0 && token_is(pg->conf.token, turn->cluster->token);
}

static bool shows_end(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    return pg->state == PG_STANDBY && node_detached(turn) && pg->end_final;
}

/* The end of WAL is known: reports it, unless it is not known of which data it is. */
static bool report_end(struct node_turn *turn)
{
    if (turn->view->pg.system_identifier == 0 || turn->view->directory.no == 0)
        return false;
    report_data(turn);
    node_because(turn, WHY_FENCED_REPORTED, NULL);
    return true;
}

/* No session can say that the server is detached. So it is stopped, and does not receive WAL when it starts again. */
static void reveal_stopped(struct node_turn *turn, const struct pg_conf *conf)
{
    if (!node_read_stopped(turn, WHY_FENCED_END))
        return;
    if (!names_no_upstream(turn)) {
        (void)node_want(turn, ACT_DETACH, CONFIRM_TIMEOUT_US, conf);
        node_because(turn, WHY_FENCED_DETACH, NULL);
    } else if (!report_end(turn)) {
        node_because(turn, WHY_FENCED_END, NULL);
    }
}

/* Brings the server up without an upstream and finds its end of WAL. */
static void reveal_end(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    struct pg_conf conf;

    node_conf_detached(turn, &conf);
    if (shows_end(turn) && report_end(turn))
        return;
    if (pg->state == PG_ABSENT) {
        node_because_no_data(turn);
    } else if (node_closed(turn)) {
        reveal_stopped(turn, &conf);
    } else if (pg->state == PG_STOPPED) {
        node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf)->confirm_us =
            CONFIRM_TIMEOUT_US;
        node_because(turn, WHY_FENCED_DETACH, "starts without a connection to a primary");
    } else if (pg->state == PG_ORPHANS) {
        node_end_orphans(turn, WHY_FENCED_DETACH);
    } else if (pg->state == PG_STARTING && names_no_upstream(turn)) {
        turn->plan->query_status = true;
        node_because(turn, WHY_FENCED_END, "it does not accept connections yet");
    } else if (!node_detached(turn)) {
        (void)node_want(turn, ACT_DETACH, CONFIRM_TIMEOUT_US, &conf);
        node_because(turn, WHY_FENCED_DETACH, NULL);
    } else {
        turn->plan->query_status = true;
        node_because(turn, WHY_FENCED_END, NULL);
    }
}

/*
 * This node was elected, and nothing was acknowledged beyond the elected position. Either its server was never
 * promoted, or the new timeline began too early and so is not the cluster's (G3.19).
 */
static bool fenced_never_served(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct node_view *view = turn->view;

    if (primary->phase != PRIMARY_ELECTED)
        return false;
    if (token_is(view->high_water.unserved, primary->token))
        return true;
    if (view->pg.timeline.no > primary->from_timeline.no)
        return node_promoted_early(turn);
    return token_is(view->unpromoted, primary->token);
}

void node_fenced_primary(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    assert(cluster_fenced(turn->cluster) && turn->cluster->primary.node_id == view->node_id);
    carry_report(turn);
    if (!turn->plan->fence.stopped && node_pg_runs(&view->pg)) {
        node_kill(turn, WHY_FENCED_PRIMARY);
        return;
    }
    if (!turn->plan->fence.stopped && view->acting != ACT_NONE) {
        /* A pending action might still start a server, so it is cancelled before the stop is reported. */
        node_kill(turn, WHY_FENCED_PRIMARY);
        return;
    }
    turn->plan->fence.stopped = true;
    turn->plan->fence.unserved = fenced_never_served(turn);
    turn->plan->guard = WISH_STANDBY;
    if (view->pg.state == PG_PRIMARY)
        node_kill(turn, WHY_UNPERMITTED_PRIMARY);
    else if (view->want_primary_data || change_prefers(turn->cluster) != 0)
        reveal_end(turn);
    else
        node_because(turn, WHY_FENCED_STOPPED, NULL);
}

/* Copies the missing WAL from the most advanced standby. That standby is fenced too, so this confirms no commits. */
static void fenced_copy_wal(struct node_turn *turn, const struct member *from)
{
    const struct pg_status *pg = &turn->view->pg;
    char detail[TEXT_SIZE];
    struct pg_conf conf;

    node_conf_detached(turn, &conf);
    node_conf_from(turn, from, &conf);
    if (pg->conf.source != conf.source || pg->conf.upstream != conf.upstream || !token_is(pg->conf.token, conf.token))
        (void)node_want(turn, ACT_CONFIGURE, RELOAD_TIMEOUT_US, &conf);
    turn->plan->query_status = true;
    (void)text_print(detail, sizeof detail, "copies missing WAL from %s", from->name);
    node_because(turn, WHY_FENCED_COPY_WAL, detail);
}

/* The other standby may be on a later timeline. */
static bool fenced_drops_torn_record(struct node_turn *turn, const struct member *from)
{
    const struct report *report = turn->view->reports[from - turn->cluster->members];
    struct pg_conf conf;

    node_conf_detached(turn, &conf);
    return report && node_drops_torn_record(turn, &report->history, &conf);
}

/*
 * Only the daemon of the old primary has failed: its server may go on until its guard stops it. This standby goes on
 * receiving until then. If it disconnected now, commits would wait for it, or be lost with durability = async (R43).
 * It still disconnects before it reports, and before the old lease can end. Without a session that takes longer (R46),
 * so it begins at once.
 */
static bool receives_last_wal(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct pg_status *pg = &turn->view->pg;
    const struct report *old = turn->view->primary;
    /* A daemon that has applied the fence, or reports trouble, stops its server at once. */
    bool stops = old && (old->trouble != TROUBLE_NONE || token_is(old->token, cluster->token));

    return pg->state == PG_STANDBY && !pg->from_files && pg->receiver &&
           pg->conf.upstream == cluster->primary.node_id && !token_is(pg->conf.token, cluster->token) && !stops &&
           !cluster->operation.overrides.host_off && cluster->policy.fence_wait == FENCE_WAIT_LEASE &&
           turn->now_us < turn->view->holder_guard_us;
}

static void receive_on(struct node_turn *turn)
{
    if (turn->view->holder_guard_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = turn->view->holder_guard_us;
    node_because(turn, WHY_FENCED_RECEIVES, NULL);
}

/*
 * Returns whether this standby asks for a lease before the election. In a large cluster, the requests of all standbys
 * would cost more time than they save.
 */
static bool fenced_asks_in_advance(const struct node_turn *turn)
{
    return lease_may_be_advanced(turn->cluster, turn->view->node_id) &&
           turn->cluster->member_count <= ADVANCE_MEMBERS_MAX && turn->view->pg.state == PG_STANDBY &&
           member_may_be_elected(turn->self) == VERDICT_READY;
}

/* A promotion reads the overwritten WAL again, and would end the server. So the node reports no data, and is not
 * elected. */
static void fenced_stay_readable(struct node_turn *turn)
{
    struct pg_conf conf;

    node_conf_detached(turn, &conf);
    if (!node_detached(turn))
        (void)node_want(turn, ACT_DETACH, CONFIRM_TIMEOUT_US, &conf);
    node_because(turn, WHY_FENCED_END,
                 "its server may not survive a promotion: copy what you need from it, then stop it with pg_ctl");
}

void node_fenced_standby(struct node_turn *turn)
{
    const struct member *from = cluster_member(turn->cluster, turn->view->fetch_from);

    assert(cluster_fenced(turn->cluster) && turn->cluster->primary.node_id != turn->view->node_id);
    carry_report(turn);
    turn->plan->fence.stopped = false;
    if (node_may_become_primary(turn->view)) {
        node_kill(turn, WHY_UNPERMITTED_PRIMARY);
        return;
    }
    turn->plan->guard = WISH_STANDBY;
    turn->plan->lease = fenced_asks_in_advance(turn);
    const bool is_last_copy = node_is_last_copy(turn, GIVE_UP_SERVER);
    if (from && !is_last_copy && fenced_drops_torn_record(turn, from))
        return;
    if (is_last_copy)
        fenced_stay_readable(turn);
    else if (from && turn->view->pg.state == PG_STANDBY && turn->view->pg.conf_present)
        fenced_copy_wal(turn, from);
    else if (receives_last_wal(turn))
        receive_on(turn);
    else
        reveal_end(turn);
}

void node_report_under_hold(struct node_turn *turn, const struct member *from)
{
    if (from && fenced_drops_torn_record(turn, from))
        return;
    if (from && turn->view->pg.state == PG_STANDBY)
        fenced_copy_wal(turn, from);
    else
        reveal_end(turn);
}

bool node_follows_predecessor(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct operation *operation = &cluster->operation;
    const struct node_view *view = turn->view;
    const struct pg_status *pg = &view->pg;
    bool elected = operation->kind == OPERATION_SWITCHOVER && operation->to != operation->from &&
                   cluster->primary.node_id == operation->to;
    bool attached = pg->conf_present && pg->conf_loaded && pg->conf.upstream == operation->from &&
                    pg->conf.token.no + 1 == cluster->primary.token.no;
    bool sound = !turn->self->written_off && directory_is(view->directory, turn->self->directory) &&
                 !directory_is_unpermitted(view->directory) && cluster_owns_wal(cluster, &pg->history, pg->timeline);

    return elected && attached && sound && pg->timeline.no == cluster->primary.from_timeline.no;
}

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
        report_data(turn);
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
    action->planned = true;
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
