/*
 * decide.c - what one member does with its own PostgreSQL: node_decide(), and the functions that its rules share.
 *
 * The order matters. A server that may not write is stopped before anything else is considered. A fence comes before
 * any role. The role comes from the committed state, never from the state in which PostgreSQL happens to be (G2, G7).
 */
#include "core/node/follower.h"
#include "core/node/gap.h"
#include "core/node/node.h"

#define HOST_STOP_FAST_US INT64_C(20000000) /* limit for a fast shutdown: systemd kills everything after 90 s */
#define RESTART_FAST_US INT64_C(20000000)   /* the same, for a restart that an operator has ordered */
#define START_PATIENCE_US INT64_C(3000000)  /* a start in place on a busy host, or with slow logins */
#define REMOVED_STOP_US INT64_C(10000000)   /* for a fast shutdown */

void node_because(struct node_turn *turn, enum why why, const char *detail)
{
    node_because_of(turn, why, PROBLEM_NONE, detail);
}

void node_because_of(struct node_turn *turn, enum why why, enum problem_name problem, const char *detail)
{
    turn->plan->problem = problem;
    turn->plan->why = why;
    (void)text_copy(turn->plan->waiting, sizeof turn->plan->waiting, detail ? detail : "");
}

int64_t node_limit_us(const struct node_turn *turn, enum wait_kind kind)
{
    return wait_limit_us(kind, &turn->cluster->policy);
}

struct pg_action *node_want(struct node_turn *turn, enum act_kind kind, int64_t timeout_us, const struct pg_conf *conf)
{
    struct pg_action *action = &turn->plan->action;

    memset(action, 0, PG_ACTION_CLEARED);
    action->kind = kind;
    action->timeout_us = timeout_us;
    action->token = turn->cluster->token;
    action->seen = turn->view->pg.timeline;
    action->directory = turn->view->directory;
    action->cluster_id = turn->cluster->cluster_id;
    action->drops_histories = cluster_follows(turn->cluster) && !turn->view->pg.needs_wal;
    action->may_be_reset = high_water_check(turn->view).is_short;
    gap_protect(turn->view, action);
    if (kind == ACT_START_STANDBY)
        logical_plan_start(turn->cluster, turn->view, &action->slot_plan);
    if (conf)
        action->conf = *conf;
    return action;
}

struct command *node_propose(struct node_turn *turn, enum command_kind kind)
{
    struct command *command = &turn->plan->commands[turn->plan->command_count];

    assert(turn->plan->command_count < PLAN_COMMANDS);
    turn->plan->command_count++;
    memset(command, 0, sizeof *command);
    command->kind = kind;
    return command;
}

void node_because_no_data(struct node_turn *turn)
{
    if (turn->view->pg.volumes != VOLUMES_COMPLETE)
        node_because(turn, WHY_NO_VOLUME, NULL);
    else
        node_because(turn, turn->other_system ? WHY_OTHER_SYSTEM : WHY_NO_DATA, NULL);
}

void node_kill(struct node_turn *turn, enum why why)
{
    turn->plan->guard = WISH_PRIMARY;
    turn->plan->guard_kill_at_us = turn->now_us;
    turn->plan->guard_by_lease = false;
    (void)node_want(turn, ACT_KILL, STOP_TIMEOUT_US, NULL);
    node_because(turn, why, NULL);
}

/*
 * A kill would cancel the running action, and so discard its result. A failed start reports the reason that decides on
 * a repair. A standby's stop ends the remaining processes itself, and may then read the end of WAL. The logging
 * collector always outlives the postmaster, so on a slow host every attempt would be canceled.
 */
void node_end_orphans(struct node_turn *turn, enum why why)
{
    const struct node_view *view = turn->view;

    if (view->acting != ACT_START_STANDBY && (view->acting != ACT_STOP || view->pg.was_primary))
        (void)node_want(turn, ACT_KILL, STOP_TIMEOUT_US, NULL);
    node_because(turn, why, "stopping the remaining processes of the old server");
}

void node_conf_detached(const struct node_turn *turn, struct pg_conf *conf)
{
    *conf = (struct pg_conf){ .token = turn->cluster->token };
    sync_set_conf(turn->cluster, turn->view->node_id, conf);
    logical_conf_awaited(turn->cluster, turn->view, conf);
    conf->keeps_copies = logical_keeps_copies(turn->cluster, turn->view);
    /* After a failure, the note tells a later daemon that this copy has never streamed (no_stream.c). */
    const struct reinit *order = &turn->self->reinit;
    if (reinit_is_open(order) || (reinit_has_failed(order) && turn->view->streamed_after != order->at))
        conf->cloned_for = turn->view->pg.conf.cloned_for;
    if (cluster_follows(turn->cluster))
        conf->source = turn->view->pg.conf.source; /* remembers the source's last host */
    /* A replaced primary may be elected again, and then its recovery must not wait. */
    if (turn->cluster->primary.node_id != turn->view->node_id || cluster_follows(turn->cluster))
        conf->apply_delay_ms = turn->self->replication.apply_delay_ms;
    else if (sync_set_is_inherited(turn->cluster))
        sync_set_inherit(&turn->view->pg, conf);
    else
        node_conf_await_torn(turn, conf);
}

uint64_t node_mix_text(uint64_t mix, const char *text)
{
    do
        mix = (mix ^ (unsigned char)*text) * 1099511628211u;
    while (*text++);
    return mix;
}

void node_conf_from(const struct node_turn *turn, const struct member *from, struct pg_conf *conf)
{
    conf->upstream = from->node_id;
    (void)text_copy(conf->upstream_conninfo, sizeof conf->upstream_conninfo, from->conninfo);
    (void)text_copy(conf->name, sizeof conf->name, turn->self->name);
    conf->source = node_mix_text(node_mix_text(NODE_MIX_BEGIN, conf->upstream_conninfo), conf->name);
    (void)text_copy(conf->slot, NAME_SIZE, member_slot(turn->self).text);
    conf->no_archive = node_shuns_archive(turn) || turn->view->slow_archive.bypassed;
    /* Releases up to 0.4.0 add 0 and do not wrap restore_command, so their settings file is written again. */
    conf->source += conf->no_archive ? 1 : 2;
}

void node_conf_follow(const struct node_turn *turn, struct pg_conf *conf)
{
    const struct member *primary = cluster_member(turn->cluster, turn->cluster->primary.node_id);

    node_conf_detached(turn, conf);
    if (primary)
        node_conf_from(turn, primary, conf);
    conf->copy_slots = logical_copies(turn->cluster, turn->view);
}

bool node_pg_runs(const struct pg_status *pg)
{
    return pg->state == PG_STARTING || pg->state == PG_STANDBY || pg->state == PG_PRIMARY || pg->state == PG_ORPHANS;
}

bool node_lease_valid(const struct node_turn *turn)
{
    if (turn->cluster->pause == PAUSE_ON && cluster_is_primary(turn->cluster, turn->view->node_id))
        return true;
    return lease_valid(&turn->view->lease, turn->cluster, turn->now_us);
}

bool node_guard_armed(const struct node_turn *turn)
{
    /* A pause is a lease without end; its guard stands by. */
    if (turn->cluster->pause == PAUSE_ON)
        return turn->view->guard_alive && turn->view->guard_mode == WISH_PAUSED;
    return turn->view->guard_alive && turn->view->guard_mode == WISH_PRIMARY &&
           turn->view->guard_kill_at_us > turn->now_us;
}

bool node_acts(const struct node_view *view, enum act_kind kind)
{
    return view->acting == kind || view->unseen == kind;
}

bool node_may_become_primary(const struct node_view *view)
{
    return view->pg.state == PG_PRIMARY || node_acts(view, ACT_PROMOTE) || node_acts(view, ACT_START_PRIMARY);
}

bool node_detached(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    /* The action that detaches the server may still have to end a WAL receiver that appears late. */
    bool detaching = turn->view->acting == ACT_DETACH && turn->view->acted_at_us == 0;

    return !detaching && pg->conf_present && pg->conf_loaded && pg->conf.upstream == 0 &&
           token_is(pg->conf.token, turn->cluster->token) && !pg->receiver;
}

bool node_timeline_unknown(const struct cluster *cluster, const struct pg_status *pg)
{
    return pg->timeline.no > cluster->timeline_max.no;
}

bool node_other_system(const struct cluster *cluster, const struct pg_status *pg)
{
    return cluster->cluster_id != 0 && pg->system_identifier != 0 &&
           pg->system_identifier != cluster->system_identifier;
}

/*
 * The server has ended as a primary while no daemon ran, and no stamp shows whether its timeline is the winner's (R36).
 * A copy of a primary looks alike, but has not run yet, or has got its identity from this daemon.
 */
static bool ended_as_twin(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct pg_status *pg = &view->pg;
    const struct known_timeline *given = cluster_known_timeline(turn->cluster, pg->timeline);

    if (turn->cluster->format < 3 || pg->state != PG_STOPPED || !pg->was_primary || pg->unstarted_copy ||
        pg->history.count == 0)
        return false;
    bool unstamped =
        given ? given->parent.no != 0 && (given->stamp == 0 || pg->history.rows[pg->history.count - 1].stamp == 0)
              : node_timeline_unknown(turn->cluster, pg); /* the next election may give it out */
    return unstamped && view->acting == ACT_NONE && view->directory.no != 0 && view->directory_at == 0 &&
           directory_is(view->directory, turn->self->directory);
}

/*
 * The server is a primary on a timeline that the log did not give to this node. It may write WAL that no other node
 * ever receives.
 */
static bool unpermitted_primary(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    /* Numbers that the log has forgotten count as given out. But no server is elected while it has an upstream. */
    bool was_standby =
        pg->conf_present && pg->conf.upstream != 0 && !cluster_known_timeline(turn->cluster, pg->timeline);

    if (pg->signal_replaced && !high_water_of(turn->view).strayed && turn->view->directory.no != 0 &&
        !directory_is_unpermitted(turn->view->directory) && turn->cluster->primary.node_id != turn->view->node_id)
        return true;
    return (pg->state == PG_PRIMARY || ended_as_twin(turn)) && pg->timeline.no != 0 &&
           !cluster_is_primary(turn->cluster, turn->view->node_id) &&
           !cluster_adopts_wal_of(turn->cluster, turn->view->node_id) &&
           (was_standby || !cluster_gave_to(turn->cluster, turn->view->node_id, pg->timeline));
}

/*
 * Gives a data directory without identity a new one, as soon as it is known that the data belongs to this cluster. The
 * log learns of each new identity before other members rely on it.
 */
static void announce_directory(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool whole = view->pg.state != PG_UNKNOWN && view->pg.state != PG_ABSENT && view->pg.system_identifier != 0;
    bool reworked = node_acts(view, ACT_REWIND) || node_acts(view, ACT_CLONE);

    turn->plan->mark_unpermitted =
        cluster_follows(turn->cluster) ? follower_was_promoted(turn) : unpermitted_primary(turn);
    if (view->directory.no == 0 && whole && !reworked && !turn->plan->mark_unpermitted)
        turn->plan->new_identity = true;
    if (view->pg.state != PG_UNKNOWN && view->directory.no != 0 && !directory_is_unpermitted(view->directory) &&
        !directory_is(view->directory, turn->self->directory) && !cluster_is_primary(turn->cluster, view->node_id))
        node_propose(turn, COMMAND_DIRECTORY)->directory.directory = view->directory;
}

void node_reserve_timeline(struct node_turn *turn)
{
    if (node_timeline_unknown(turn->cluster, &turn->view->pg) && turn->view->pg.state != PG_ABSENT &&
        cluster_may_reserve(turn->cluster, turn->view->pg.timeline))
        node_propose(turn, COMMAND_RESERVE)->reserve.timeline = turn->view->pg.timeline;
}

bool node_awaits_mark(struct node_turn *turn)
{
    if (!turn->plan->mark_unpermitted || turn->view->pg.state != PG_STOPPED)
        return false;
    node_because(turn, WHY_UNPERMITTED_PRIMARY, NULL);
    turn->plan->wake_at_us = turn->now_us + 1000;
    return true;
}

void node_keep_identity(struct node_turn *turn)
{
    struct node_plan *plan = turn->plan;

    /* The mark of an unpermitted primary stays until a rewind or clone has succeeded. */
    plan->forget_directory =
        plan->forget_directory && plan->action.kind != ACT_NONE && !directory_is_unpermitted(turn->view->directory);
}

static void decide_role(struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    bool mine = cluster->primary.node_id == turn->view->node_id;

    if (turn->view->pg.state == PG_UNKNOWN)
        node_because(turn, WHY_ACTING, "the state of PostgreSQL is not known yet");
    else if (cluster_follows(cluster))
        node_follower(turn);
    else if (cluster_fenced(cluster) && mine)
        node_fenced_primary(turn);
    else if (cluster_fenced(cluster))
        node_fenced_standby(turn);
    else if (mine && cluster->operation.kind == OPERATION_SWITCHOVER && cluster->primary.phase == PRIMARY_ACTIVE)
        node_switchover_primary(turn);
    else if (mine && cluster->primary.phase == PRIMARY_ELECTED)
        node_elected(turn);
    else if (mine)
        node_primary(turn);
    else
        node_standby(turn);
}

/*
 * Stops a server of another PostgreSQL system in this data directory. It does not serve this cluster, and its writes
 * would be lost.
 */
static void stop_other_system(struct node_turn *turn)
{
    turn->plan->trouble = turn->cluster->primary.node_id == turn->view->node_id ? TROUBLE_STOPPED : TROUBLE_NONE;
    if (turn->view->pg.state != PG_STANDBY) {
        node_kill(turn, WHY_OTHER_SYSTEM);
        return;
    }
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 10000000;
    node_because(turn, WHY_OTHER_SYSTEM, "its server is being stopped");
}

/*
 * The host shuts down. The node keeps its role, its lease and its reports until its server has stopped. An action of
 * that role gives way to the stop, except for one that stops the server sooner.
 */
static void decide_host_stop(struct node_turn *turn)
{
    enum act_kind planned = turn->plan->action.kind;

    if (planned == ACT_KILL || planned == ACT_STOP)
        return;
    turn->plan->forget_directory = false;
    turn->plan->action.kind = ACT_NONE;
    if (node_pg_runs(&turn->view->pg))
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = HOST_STOP_FAST_US;
    turn->plan->action.planned = true;
    node_because(turn, WHY_HOST_STOPS, NULL);
}

/*
 * An operator has ordered a restart. The server is stopped here, and its role starts it again: a standby at once, a
 * primary after the RESTART that the leader proposes. The order waits while the server has a problem, but not for an
 * action that has failed: the restart may be its remedy. If the server does not come back in time (restart_until_us),
 * another node replaces the primary.
 */
static void decide_restart(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct node_plan *plan = turn->plan;
    bool settled = cluster_is_at_rest(turn->cluster);
    bool primary = view->pg.state == PG_PRIMARY;

    if (view->restart == RESTART_CHECKPOINT && turn->now_us >= view->restart_until_us)
        return;
    if (!settled || node_is_last_copy(turn, GIVE_UP_SERVER) || plan->action.kind == ACT_KILL ||
        plan->action.kind == ACT_STOP || (!primary && view->pg.state != PG_STANDBY))
        return;
    /* Commits may wait for other settings. But a checkpoint may take minutes, and a delayed standby may need a receiver
     * for ever. */
    bool busy = plan->action.kind != ACT_NONE && plan->action.kind != ACT_SLOTS &&
                plan->action.kind != ACT_CHECKPOINT && plan->action.kind != ACT_RECEIVE;
    bool fails = view->failed_at_us != 0 && view->failed_kind == plan->action.kind;
    if (view->restart == RESTART_CHECKPOINT && ((busy && !fails) || plan->trouble != TROUBLE_NONE))
        return;
    if (primary && view->restart == RESTART_CHECKPOINT) {
        (void)node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, NULL);
    } else {
        plan->forget_directory = false;
        /* A server that shuts down refuses queries. */
        if (plan->trouble != TROUBLE_HUNG)
            plan->trouble = TROUBLE_NONE;
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = RESTART_FAST_US;
        plan->action.rest_archiver = true;
    }
    plan->action.planned = plan->action.clients_wait = true;
    if (view->listening.last == LISTENING_NOT)
        node_because(turn, WHY_NOT_LISTENING, NULL);
    else
        node_because(turn, view->service.restarted ? WHY_NO_SESSIONS : WHY_SERVER_RESTARTS, NULL);
}

/*
 * An operator has begun a smart shutdown (`pg_ctl stop -m smart`, or SIGTERM to the postmaster). The server refuses new
 * connections, and waits until all sessions have ended. raftmgrd's own session never ends. So the shutdown becomes a
 * fast one, and the usual answer to a stopped server follows. As after `pg_ctl stop -m fast`, it may take its time.
 */
static void decide_smart_stop(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    enum act_kind planned = turn->plan->action.kind;
    /* A rewind starts and stops the server itself. */
    bool own = planned == ACT_KILL || planned == ACT_STOP || node_acts(view, ACT_KILL) || node_acts(view, ACT_REWIND) ||
               (node_acts(view, ACT_STOP) && view->acting_why != WHY_STOPPED_BY_HAND);

    if (!view->pg.stopping || own)
        return;
    turn->plan->forget_directory = false;
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = STOP_TIMEOUT_US;
    bool by_guard = view->guard_due_us != 0 || node_guard_is_due(view, turn->cluster, turn->now_us);
    node_because(turn, by_guard ? WHY_PRIMARY_NO_LEASE : WHY_STOPPED_BY_HAND, NULL);
}

static void decide_server(struct node_turn *turn)
{
    node_report_lapse(turn);
    announce_directory(turn);
    node_reserve_timeline(turn);
    if (node_awaits_mark(turn))
        return;
    decide_role(turn);
    node_care_for_role(turn);
    node_follow_order(turn);
    node_take_data_back(turn);
    node_read_damaged_again(turn);
    node_keep_serving(turn);
    if (turn->view->host_stops)
        decide_host_stop(turn);
    else if (turn->view->restart == RESTART_CHECKPOINT || turn->view->restart == RESTART_STOP)
        decide_restart(turn);
    decide_smart_stop(turn);
    node_leave(turn, leave_is_worth_it(turn->view, turn->cluster, turn->now_us));
}

/*
 * The data directory is another PostgreSQL system's: its file system is not mounted, it is another cluster's volume, or
 * a new initdb. The member then counts as one without data. The directory gets no identity, and is not started,
 * compared or reported. Only a clone replaces it, if `rejoin` allows one.
 */
static void decide_other_system(struct node_turn *turn)
{
    const struct node_view *seen = turn->view;
    struct node_view without = *seen;

    if (node_pg_runs(&seen->pg)) {
        stop_other_system(turn);
        return;
    }
    without.directory = (struct directory_id){ 0 };
    without.pg = (struct pg_status){ .state = seen->pg.state == PG_UNKNOWN ? PG_UNKNOWN : PG_ABSENT };
    without.pg.at_us = seen->pg.at_us;
    without.pg.programs_major = seen->pg.programs_major;
    turn->other_system = true;
    turn->view = &without;
    decide_server(turn);
    turn->view = seen;
}

/* The server is writable or may become so, whatever its state is called. */
static bool may_write(const struct node_view *view)
{
    return node_may_become_primary(view) || view->pg.state == PG_ORPHANS ||
           (view->pg.state == PG_STARTING && view->acting != ACT_START_STANDBY);
}

/* An earlier daemon may have ordered the promotion of this standby. Before HELLO, the log may not show the election. */
static bool may_be_promoted(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct node_view *view = turn->view;

    return view->pg.state == PG_STANDBY &&
           (!view->hello || (primary->node_id == view->node_id && primary->phase == PRIMARY_ELECTED));
}

/* The guard is dead, and the next one does not run yet. The daemon itself carries out the guard's order. */
static void in_place_of_guard(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->kind == NODE_WITNESS || view->guard_alive || view->guard_mode != WISH_PRIMARY ||
        !(may_write(view) || may_be_promoted(turn)))
        return;
    if (turn->now_us >= view->guard_kill_at_us)
        node_kill(turn, WHY_PRIMARY_NO_GUARD);
    else if (view->guard_kill_at_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = view->guard_kill_at_us;
}

/*
 * The server would never receive new data, and readers would not notice. It is stopped, and the guard does not keep an
 * operator from starting it for another purpose. A node that stays is a member again in a moment (core/returning.h).
 */
static void node_removed(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    node_because(turn, WHY_REMOVED, NULL);
    if (may_write(view)) {
        node_kill(turn, WHY_REMOVED);
        return;
    }
    turn->plan->guard = view->kind == NODE_DATA ? WISH_STANDBY : WISH_LEAVE;
    bool mute = view->pg.from_files && view->pg.problem[0]; /* only its files can tell where its WAL ends */
    if (view->stays && view->pg.state == PG_STANDBY && !mute)
        node_because(turn, WHY_STAYS, NULL);
    else if (node_pg_runs(&view->pg))
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = REMOVED_STOP_US;
    else if (view->left_behind && view->pg.state == PG_STOPPED && !view->pg.needs_wal &&
             !node_read_stopped(turn, WHY_REMOVED))
        node_because(turn, WHY_REMOVED, NULL);
}

/* No operator registers a node that was left behind. As usual, a standby has to stream first. */
static void node_register_again(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool streams = view->acting == ACT_RECEIVE ||
                   (view->pg.receiver_streaming && view->pg.timeline.no == turn->cluster->primary.timeline.no);
    bool standby = view->pg.state == PG_STANDBY && node_follows(turn->cluster, &view->pg);

    if (!turn->self->registered && left_find(&turn->cluster->left, view->node_id) && turn->plan->command_count == 0 &&
        (view->kind == NODE_WITNESS || (standby && streams)))
        node_propose(turn, COMMAND_REGISTER)->registration.node_id = view->node_id;
}

static void node_decide_member(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->removed) {
        node_removed(turn);
    } else if (turn->cluster->cluster_id == 0) {
        node_because(turn, WHY_NOT_FOUNDED, NULL);
    } else if (!turn->self || turn->self->raft_id != view->raft_id) {
        node_because(turn, WHY_NOT_ADMITTED, NULL);
    } else if (!view->hello) {
        node_because(turn, WHY_STARTING, NULL);
    } else if (view->kind == NODE_WITNESS) {
        node_because(turn, WHY_WITNESS, NULL);
        node_register_again(turn);
    } else if (node_stops_without_volume(turn)) {
        return;
    } else if (node_change_holds(turn)) {
        if (view->host_stops && !work_owns_data(&view->work))
            decide_host_stop(turn);
    } else {
        if (node_other_system(turn->cluster, &view->pg))
            decide_other_system(turn);
        else
            decide_server(turn);
        node_change_beside(turn);
        logical_list_slots(turn);
        node_register_again(turn);
    }
}

/* Under a fence each voter reports whether all its grants have ended (R4). */
static void report_grants(struct node_turn *turn)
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

bool node_order_guard(const struct cluster *cluster, const struct node_view *view, int64_t now_us,
                      struct node_plan *plan)
{
    /* A valid lease needs an armed guard at once, not only from the next turn on. */
    if (plan->guard == WISH_LEAVE && lease_valid(&view->lease, cluster, now_us)) {
        plan->guard = WISH_PRIMARY;
        plan->guard_kill_at_us = lease_kill_at_us(&view->lease);
    }
    if (plan->guard != WISH_PRIMARY)
        plan->guard_kill_at_us = 0;
    else if (!node_commits_may_wait(cluster, &view->pg))
        plan->guard_fast_us = lease_fast_time_us(&view->lease);
    if (plan->guard == WISH_LEAVE || !view->guard_alive)
        return false;
    if (plan->guard != view->guard_mode)
        return true;
    /* A deadline that has passed is not changed while PostgreSQL is being stopped. */
    bool passed = view->guard_kill_at_us <= now_us && plan->guard_kill_at_us <= now_us;
    bool other = plan->guard_kill_at_us != view->guard_kill_at_us || plan->guard_fast_us != view->guard_fast_us;
    return plan->guard == WISH_PRIMARY && other && !passed;
}

void node_report_health(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const int64_t now_us = turn->now_us;
    struct node_plan *plan = turn->plan;

    /*
     * A primary with a full disk, or that no client reaches, counts as healthy: it goes on until a standby can take
     * over. So does one without transaction IDs, because no standby has any either, and for a while one that restarts.
     */
    bool restarts =
        (view->restart == RESTART_STOP || view->restart == RESTART_START) && now_us < view->restart_until_us;
    bool starts = node_acts(view, ACT_START_PRIMARY) && plan->trouble == TROUBLE_NONE &&
                  now_us - view->acting_since_us < START_PATIENCE_US;
    plan->healthy =
        plan->healthy || restarts || starts ||
        (view->pg.state == PG_PRIMARY && (plan->trouble == TROUBLE_NONE || plan->trouble == TROUBLE_NO_SPACE ||
                                          plan->trouble == TROUBLE_NO_XIDS || plan->trouble == TROUBLE_UNHEARD));
}

void node_decide(const struct cluster *cluster, const struct node_view *view, int64_t now_us, struct node_plan *plan)
{
    struct node_turn turn = {
        .cluster = cluster,
        .view = view,
        .self = cluster_member(cluster, view->node_id),
        .now_us = now_us,
        .plan = plan,
    };

    /* The commands are large, and most plans have none. */
    memset(plan, 0, offsetof(struct node_plan, action) + PG_ACTION_CLEARED);
    plan->guard = WISH_LEAVE;
    plan->wake_at_us = now_us + 1000000;
    node_decide_member(&turn);
    in_place_of_guard(&turn);
    node_protect_last_copy(&turn);
    node_pace_action(&turn);
    report_grants(&turn);
    node_pace_proposals(&turn);
    node_keep_identity(&turn);
    node_report_health(&turn);
}
