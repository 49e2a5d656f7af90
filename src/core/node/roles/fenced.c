/*
 * fenced.c - a member under a FENCE that it has applied (R4, R5, R13).
 *
 * The old primary gives up its lease and its pending actions, stops at once, and only then reports. Its server starts
 * again only while the leader asks for its data: without an upstream, to find its end of WAL. A standby disconnects
 * from its primary for good and reports its end of WAL on disk. Each report is derived from the newest status query. So
 * a WAL receiver that appears later takes the report back.
 */
#include "core/log/generation.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/keeping.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/steps.h"

#define ADVANCE_MEMBERS_MAX 7

void node_report_data(struct node_turn *turn)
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
    node_report_data(turn);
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

void node_report_grants(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool member = turn->self && turn->self->raft_id == view->raft_id && view->hello;

    if (!member || !cluster_fenced(turn->cluster))
        return;
    turn->plan->fence.token = turn->cluster->token;
    turn->plan->fence.grants_over = turn->now_us >= view->grants_end_us;
    if (!turn->plan->fence.grants_over && view->grants_end_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = view->grants_end_us;
}
