/*
 * follower.c - a data node of a standby cluster: start, compare, attach, and detach again when the stream ends.
 *
 * A WAL receiver overwrites the end of the node's WAL with the source's. So the server always starts without an
 * upstream, and gets one for a single connection after the two have been compared (G11.2).
 */
#include "core/node/roles/follower.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/source_watch.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/steps.h"
#include "core/wal/wal_held.h"

#define CONNECT_US INT64_C(8000000)  /* for the receiver to begin its stream, */
#define APPEAR_US INT64_C(2000000)   /* and to be started at all */
#define COMPARED_US INT64_C(2000000) /* an older comparison does not permit a connection */
#define STANDS_US INT64_C(15000000)
#define STREAM_STANDS_US INT64_C(30000000) /* an idle primary may leave a record half flushed for 15 s */
#define STOP_FAST_US INT64_C(10000000)
#define ATTEMPTS_TOLD 2

static void follower_stop(struct node_turn *turn)
{
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = STOP_FAST_US;
}

/* Keeps the server running without an upstream, so that it serves reads. */
static void follower_stay_detached(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    struct pg_conf conf;

    node_conf_detached(turn, &conf);
    if (pg->state == PG_STOPPED && !pg->needs_wal)
        node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf)->confirm_us =
            CONFIRM_TIMEOUT_US;
    else if (pg->state == PG_STANDBY &&
             (!pg->conf_present || pg->conf.upstream != 0 || pg->receiver || (!pg->conf_loaded && !pg->from_files)))
        (void)node_want(turn, ACT_DETACH, CONFIRM_TIMEOUT_US, &conf);
}

static void follower_attach(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    struct pg_conf conf;

    follower_conf(turn, &conf);
    if (pg->state == PG_STANDBY) {
        (void)node_want(turn, ACT_CONFIGURE, RELOAD_TIMEOUT_US, &conf);
        return;
    }
    struct pg_action *start = node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf);
    start->cut_wal = pg->needs_wal && !follower_used_host(turn);
    start->confirm_us = RELOAD_TIMEOUT_US;
}

/* What the newest look says about the source, whatever this node has received since. */
static enum source_state follower_judge(const struct node_turn *turn)
{
    const struct source_look *look = source_recent_look(turn->view, turn->cluster, turn->now_us);

    return look ? source_judge(&turn->view->source.inquiry.question, look) : FOLLOW_STARTING;
}

/* The source has had more WAL for this long, and the server waits without replaying any. */
static bool follower_stands(const struct source_memory *memory, int64_t limit_us)
{
    return memory->stands_since_us != 0 && memory->looked_at_us - memory->stands_since_us >= limit_us;
}

static enum source_state follower_read_archive(struct node_turn *turn)
{
    const struct source_memory *memory = &turn->view->source;
    const enum source_state state = follower_judge(turn);

    if (turn->view->pg.state == PG_STANDBY && node_follows(turn->cluster, &turn->view->pg))
        return state == FOLLOW_ARCHIVE && follower_stands(memory, STANDS_US) ? FOLLOW_STALLED : state;
    if (state == FOLLOW_ARCHIVE && (turn->view->pg.state == PG_STANDBY || turn->view->pg.needs_wal))
        follower_attach(turn);
    else
        follower_stay_detached(turn);
    return state == FOLLOW_ARCHIVE ? FOLLOW_STARTING : state;
}

/* Another host has become the source's primary, or the present one contradicts this node's history, or needs another
 * login. */
static bool follower_has_to_move(const struct node_turn *turn, enum source_state state)
{
    const struct source_look *look = &turn->view->source.look;

    if (state != FOLLOW_STREAMING && state != FOLLOW_DIVERGED && state != FOLLOW_DIFFERENT)
        return false;
    if (follower_used_host(turn))
        return state != FOLLOW_STREAMING || !follower_used_login(turn);
    return look->primary && look->end.timeline.no >= turn->view->pg.timeline.no;
}

static enum source_state follower_connecting(const struct node_turn *turn)
{
    return turn->view->source.attempts > ATTEMPTS_TOLD ? FOLLOW_STALLED : FOLLOW_STARTING;
}

/* A stream that works is kept even if new connections fail, for example after the password has changed. */
static enum source_state follower_keep_stream(struct node_turn *turn)
{
    const struct source_memory *memory = &turn->view->source;
    const struct pg_status *pg = &turn->view->pg;
    const enum source_state state = follower_judge(turn);
    const bool had_stream = memory->streamed_us >= memory->attached_us;
    const bool late =
        pg->at_us - (had_stream ? memory->streamed_us : memory->attached_us) >= (pg->receiver ? CONNECT_US : APPEAR_US);
    const bool ended = !pg->receiver_streaming && (late || (had_stream && !pg->receiver));
    const bool outdated = (!pg->conf.connects_once && !pg->from_files) ||
                          pg->conf.apply_delay_ms != turn->self->replication.apply_delay_ms;

    if (ended || follower_has_to_move(turn, state)) {
        follower_stay_detached(turn);
        return follower_connecting(turn);
    }
    if (!pg->receiver_streaming)
        return follower_connecting(turn);
    if (outdated && state == FOLLOW_STREAMING && follower_used_host(turn))
        follower_attach(turn);
    if (state == FOLLOW_STREAMING && follower_stands(memory, STREAM_STANDS_US))
        return FOLLOW_STALLED;
    return state == FOLLOW_DIVERGED || state == FOLLOW_DIFFERENT ? FOLLOW_NO_PRIMARY : state;
}

/* The comparison has found the source's WAL to continue this node's. */
static void follower_connect(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_conf detached;

    node_conf_detached(turn, &detached);
    if (node_drops_torn_record(turn, &view->source.look.history, &detached))
        return;
    /* A server connects only after it has replayed its own WAL, and by then the comparison may be outdated. */
    if (view->pg.state == PG_STOPPED && !view->pg.needs_wal && !node_closed(turn))
        follower_stay_detached(turn);
    else if ((view->pg.state == PG_STOPPED || view->pg.replay_starved) &&
             turn->now_us - view->source.looked_at_us < COMPARED_US)
        follower_attach(turn);
}

static enum source_state follower_meet_obstacle(struct node_turn *turn, enum source_state state)
{
    turn->plan->source = state;
    if (state != FOLLOW_DIVERGED || !follower_rewinds(turn))
        follower_stay_detached(turn);
    return turn->plan->source;
}

/*
 * A server that takes no login cannot show its end, so that is read from disk. It is stopped for this only if a
 * confirmation of its settings has timed out, and no known obstacle would keep it from connecting afterwards.
 */
static enum source_state follower_compare_closed(struct node_turn *turn, enum source_state state)
{
    struct pg_conf conf;

    if (state != FOLLOW_STREAMING)
        return follower_meet_obstacle(turn, state);
    node_conf_detached(turn, &conf);
    if (node_closed(turn))
        (void)node_read_stopped(turn, WHY_FOLLOWER_CONNECTS);
    else
        (void)node_want(turn, ACT_DETACH, CONFIRM_TIMEOUT_US, &conf);
    return follower_connecting(turn);
}

static enum source_state follower_compare(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const enum source_state state = follower_judge(turn);
    const bool answers = state != FOLLOW_UNREACHED && state != FOLLOW_REFUSED && state != FOLLOW_OTHER_SYSTEM;

    if (view->pg.state == PG_STANDBY && view->pg.from_files)
        return follower_compare_closed(turn, state);
    if (!answers || !(source_knows_end(view) || view->pg.needs_wal)) {
        follower_stay_detached(turn);
        return answers ? follower_connecting(turn) : state;
    }
    if (state == FOLLOW_STARTING || !source_has_compared(view))
        return follower_connecting(turn);
    if (state == FOLLOW_STREAMING) {
        follower_connect(turn);
        return follower_connecting(turn);
    }
    return follower_meet_obstacle(turn, state);
}

/* A server that needs WAL to become consistent starts again if it waits for the wrong upstream. */
static enum source_state follower_await_start(struct node_turn *turn)
{
    const enum source_state state = follower_judge(turn);
    const struct pg_status *pg = &turn->view->pg;
    const bool misled = source_is_followed(state) && !(node_follows(turn->cluster, pg) && follower_used_host(turn));

    if (pg->needs_wal && (misled || (state == FOLLOW_DIVERGED && source_has_compared(turn->view))))
        follower_stop(turn);
    return pg->needs_wal && !source_is_followed(state) ? state : FOLLOW_STARTING;
}

static enum source_state follower_follow(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->state == PG_STARTING)
        return follower_await_start(turn);
    if (turn->cluster->following.link.archive[0])
        return follower_read_archive(turn);
    if (pg->state == PG_STANDBY && node_follows(turn->cluster, pg))
        return follower_keep_stream(turn);
    return follower_compare(turn);
}

/* Returns true if the node copies WAL from another one, or reports its end. Before that it empties the archive. */
static bool follower_holds(struct node_turn *turn)
{
    const struct following *following = &turn->cluster->following;
    const struct member *from = cluster_member(turn->cluster, following->hold.from);
    const struct pg_status *pg = &turn->view->pg;
    const enum source_state state = follower_judge(turn);

    if (!following->hold.on)
        return false;
    if (following->link.archive[0] && !following->hold.skips_archive &&
        !token_is(turn->view->source.drained_under, turn->cluster->token) &&
        (state == FOLLOW_STARTING || state == FOLLOW_ARCHIVE))
        return false;
    const bool lacks = following->hold.node_id == turn->view->node_id &&
                       wal_point_cmp((struct wal_point){ pg->timeline, pg->end }, following->hold.until) < 0;
    if (!pg->needs_wal)
        node_report_under_hold(turn, lacks ? from : NULL);
    return true;
}

static enum source_state follower_decide(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (node_acts(view, ACT_REWIND) || node_acts(view, ACT_CLONE))
        return FOLLOW_REPAIRING;
    if (view->pg.state == PG_ABSENT)
        return follower_completes_data(turn) ? FOLLOW_REPAIRING : FOLLOW_UNUSABLE;
    if (view->pg.state == PG_ORPHANS) {
        node_end_orphans(turn, WHY_FOLLOWER_CONNECTS);
        return FOLLOW_STARTING;
    }
    if (!source_data_is_sound(view, turn->cluster)) {
        if (!high_water_check(view).broken)
            follower_stay_detached(turn);
        return FOLLOW_UNUSABLE;
    }
    if (node_restart_for_parameters(turn))
        return FOLLOW_STARTING;
    return follower_holds(turn) ? FOLLOW_HELD : follower_follow(turn);
}

void node_follower(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool starts_unseen = view->pg.state == PG_STARTING && view->acting != ACT_START_STANDBY &&
                               view->acting != ACT_REWIND && !view->pg_started_standby;

    assert(cluster_follows(turn->cluster));
    if (node_may_become_primary(view) || starts_unseen) {
        node_kill(turn, starts_unseen ? WHY_STANDBY_START : WHY_UNPERMITTED_PRIMARY);
        return;
    }
    turn->plan->guard = WISH_STANDBY;
    const enum source_state state = follower_decide(turn);
    const struct hold *hold = &turn->cluster->following.hold;
    const bool sends_wal = hold->node_id != 0 && hold->from == view->node_id; /* which needs the other node's slot */
    if (turn->plan->action.kind == ACT_NONE && state != FOLLOW_STARTING && (!hold->on || sends_wal) &&
        view->pg.state == PG_STANDBY && view->pg.answering)
        turn->care.chore = CHORE_FOLLOWER;
    follower_because(turn, state);
    follower_end_repair(turn);
}
