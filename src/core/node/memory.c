/* memory.c - see memory.h. */
#include "core/node/memory.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/permission.h"
#include "core/node/facts/slots.h"
#include "core/node/observe/observe.h"

#define DETACH_TRIES 3
#define CASCADE_PATIENCE_US INT64_C(5000000)
#define CASCADE_AGAIN_US INT64_C(60000000)
#define RESTART_PATIENCE_US INT64_C(10000000) /* a large server may need seconds to stop and to start */

/* The founder was not elected, and has begun no timeline. */
static void observe_rival(struct node_view *view, const struct primary *primary)
{
    if (primary->node_id != view->node_id && primary->timeline.no != primary->from_timeline.no &&
        (primary->from_timeline.no != view->rival.timeline.no || primary->position.at < view->rival.lsn.at))
        view->rival = (struct wal_point){ .timeline = primary->from_timeline, .lsn = primary->position };
}

/*
 * Notes an election of this node. One from before the daemon's HELLO does not count, since an earlier daemon may have
 * promoted the server. Nor does the return of a switchover, whose position may be only a lower bound.
 */
static void observe_election(struct node_view *view, const struct cluster *cluster)
{
    const struct primary *primary = &cluster->primary;

    if (view->hello && !token_is(view->seen_elected, primary->token) && cluster_is_primary(cluster, view->node_id) &&
        !(cluster->operation.kind == OPERATION_SWITCHOVER && cluster->operation.from == view->node_id))
        view->unpromoted = view->logical.elected = primary->token;
    view->seen_elected = primary->token;
}

void node_observe_state(struct node_view *view, const struct cluster *cluster)
{
    const struct member *self = cluster_member_by_raft(cluster, view->raft_id);
    bool hello = self && self->start_no == view->start_no && view->start_no != 0;
    bool known = self && self->directory.no != 0 && directory_is(self->directory, view->directory);

    if (known && !view->directory_known && view->hello)
        view->directory_at = cluster->version;
    view->directory_known = known;
    observe_election(view, cluster);
    if (hello && !view->hello) {
        view->hello = true;
        view->stopped_at = cluster->version;
        high_water_observe_status(view, cluster); /* the status may have come before the cluster was known */
    }
    view->hello = hello;
    observe_rival(view, &cluster->primary);
    keeping_observe_state(view, self);
    if (view->lease.token.no != 0 && !token_is(view->lease.token, cluster->token))
        lease_drop(&view->lease);
    if ((view->restart == RESTART_CHECKPOINT || view->restart == RESTART_PREPARE) && !cluster_is_at_rest(cluster))
        view->restart = RESTART_NONE;
}

void node_observe_proposal(struct node_view *view, enum command_kind kind, enum apply_result result)
{
    if (kind == view->proposed.kind)
        view->proposed.refused = result == APPLY_OK ? 0 : view->proposed.refused + 1;
}

void node_observe_host_stop(struct node_view *view)
{
    view->host_stops = true;
}

void node_observe_restart(struct node_view *view, int64_t until_us)
{
    if (view->restart != RESTART_NONE && view->restart != RESTART_CHECKPOINT)
        return;
    view->restart = RESTART_CHECKPOINT;
    view->restart_until_us = until_us;
}

void node_observe_leader(struct node_view *view, const struct cluster *cluster, const struct report *leader)
{
    bool asks = leader && leader->leads && token_is(leader->token, cluster->token);

    view->want_primary_data = asks && leader->want_primary_data;
    view->fetch_from = asks && leader->fetch_node == view->node_id ? leader->fetch_from : 0;
}

/* -- status queries ---------------------------------------------------------------------------------------------- */

static bool is_running(enum pg_state state)
{
    return state == PG_STARTING || state == PG_STANDBY || state == PG_PRIMARY;
}

/*
 * Notes how far the newest requirement is in force on the primary, and whether the server is still closed to clients.
 */
static void observe_primary(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen)
{
    sync_set_observe(&view->sync, cluster, seen);
    logical_observe_primary(view, cluster);
    /* A restarted daemon may find a server that it had closed to clients. The server still has to be opened. */
    if (seen->conf_present && seen->conf.agent_only && view->sync.settled == 0 && !view->open_anyway)
        view->in_place = true;
    if (view->sync.settled == cluster->requirement_version)
        view->in_place = false;
}

/*
 * An action is over when a status query from after its end shows the effect. By an older query the action would be
 * repeated or undone. Returns whether the server may have run as a primary and died between two queries: the permission
 * for that start does not permit another one.
 */
static bool observe_end(struct node_view *view, const struct pg_status *seen)
{
    if (view->acted_at_us == 0 || seen->at_us < view->acted_at_us)
        return false;
    bool started = node_acts(view, ACT_START_PRIMARY);
    view->acted_at_us = 0;
    view->acting = view->unseen = ACT_NONE;
    view->acting_cancelled = false;
    return started;
}

/* Only a rewind or clone repairs this data directory, whatever its history says. */
static void observe_unpermitted(struct node_view *view)
{
    view->foreign_shown = false;
    view->mark_unsaved = view->mark_unsaved || !directory_is_unpermitted(view->directory);
    view->directory.no = DIRECTORY_UNPERMITTED;
}

/* The promotion that an earlier life of the daemon began: it made the timeline that the log gave to this node. */
static bool promoted_by_election(const struct node_view *view, const struct cluster *cluster,
                                 const struct pg_status *seen)
{
    return seen->timeline.no > view->pg.timeline.no && cluster_known_timeline(cluster, seen->timeline) &&
           cluster_gave_to(cluster, view->node_id, seen->timeline);
}

/*
 * A standby that has ended as a primary was promoted by hand, and died before a status query showed the primary. Its
 * WAL may have the timeline number and positions of the present primary's.
 */
static bool promoted_unseen(const struct node_view *view, const struct cluster *cluster, const struct pg_status *seen)
{
    return view->pg_stays_standby && !is_running(seen->state) && seen->was_primary && view->hello &&
           !cluster_is_primary(cluster, view->node_id) && !node_other_system(cluster, seen) &&
           !cluster_adopts_wal_of(cluster, view->node_id) && !promoted_by_election(view, cluster, seen);
}

/*
 * Notes since when the server gets no WAL. A cascaded one then tries the primary for a while, though its upstream seems
 * to be well. Another one may have lost its WAL (wal_report_shows_gone()).
 */
static void observe_upstream(struct node_view *view, const struct pg_status *seen, int64_t now_us)
{
    bool waits = seen->conf.cascaded ? seen->state == PG_STANDBY
                                     : is_running(seen->state) && seen->conf.upstream == view->pg.conf.upstream &&
                                           seen->replayed.at == view->pg.replayed.at;

    if (!waits || seen->receiver_streaming)
        view->silent_since_us = 0;
    else if (view->silent_since_us == 0 || seen->conf.cascaded != view->pg.conf.cascaded)
        view->silent_since_us = now_us;
    else if (seen->conf.cascaded && now_us - view->silent_since_us > CASCADE_PATIENCE_US)
        view->direct_until_us = now_us + CASCADE_AGAIN_US;
}

/* A standby that streams has overcome whatever made its last rebuild fail. */
static void observe_stream(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen)
{
    const struct member *self = cluster_member(cluster, view->node_id);

    if (self && seen->receiver_streaming && !seen->log_names_wal && !reinit_is_open(&self->reinit))
        view->streamed_after = self->reinit.at;
}

void node_observe_status(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                         int64_t now_us)
{
    /* A rewind may end crash recovery in single-user mode. pg_control then looks as after a promotion. */
    bool own = node_acts(view, ACT_REWIND) || node_acts(view, ACT_PROMOTE);
    bool ran = observe_end(view, seen) || is_running(view->pg.state);
    bool runs = is_running(seen->state);
    bool anew = runs && view->pg.postmaster_started_us != seen->postmaster_started_us;
    bool primary =
        seen->state == PG_PRIMARY && cluster_is_primary(cluster, view->node_id) && !node_other_system(cluster, seen);

    if (ran && (!runs || anew)) {
        view->stopped_at = cluster->version;
        view->stop_watched = true;
        view->restart = view->restart == RESTART_STOP ? RESTART_START : RESTART_NONE;
        view->stopped_for_lease = view->pg.state == PG_PRIMARY && cluster->pause == PAUSE_OFF &&
                                  view->lease.end_us != 0 && now_us >= lease_give_up_at_us(&view->lease);
    }
    keeping_observe_status(view, seen);
    if (view->restart == RESTART_START && (seen->state == PG_PRIMARY || seen->state == PG_STANDBY))
        view->restart = RESTART_NONE;
    if (runs && (!ran || anew))
        view->open_anyway = false;
    if (!runs || anew || seen->state != PG_PRIMARY)
        view->sync = (struct sync_progress){ 0 };
    observe_stream(view, cluster, seen);
    node_observe_walsenders(view, cluster, seen, now_us);
    bool unseen = promoted_unseen(view, cluster, seen);
    if (unseen)
        observe_unpermitted(view);
    /* Its WAL differs for a new reason, so a rewind may help. But a backup's settings may promote each copy. */
    if ((unseen || (view->pg.state == PG_STANDBY && seen->state == PG_PRIMARY)) && !view->from_backup)
        view->rewound_under.no = view->unchanged_under.no = 0;
    if (!runs || anew || seen->state == PG_PRIMARY)
        view->pg_stays_standby = false;
    if (seen->state == PG_STANDBY && (anew || !view->pg_started_standby))
        view->pg_stays_standby = !own;
    if (seen->state == PG_STANDBY)
        view->pg_started_standby = true;
    else if (!runs || anew)
        view->pg_started_standby = false;
    observe_upstream(view, seen, now_us);
    listening_observe(view, seen, ran && !runs, now_us);
    if (!seen->stopping && seen->at_us > view->guard_due_us)
        view->guard_due_us = 0;
    catch_up_observe(view, cluster, seen, now_us);
    slow_archive_observe(&view->slow_archive, seen, node_follows(cluster, seen) ? view->primary : NULL, now_us);
    /* The rewind has helped. So another one may follow under this token, if somebody promotes the server by hand. */
    if (seen->receiver_streaming && seen->timeline.no == cluster->primary.timeline.no && node_follows(cluster, seen) &&
        cluster_owns_wal(cluster, &seen->history, seen->timeline))
        view->rewound_under.no = view->unchanged_under.no = 0;
    /* A session has confirmed the settings after all. */
    if (seen->state == PG_STANDBY && !seen->from_files && seen->conf_loaded && !seen->receiver &&
        token_is(seen->conf.token, view->closed_under))
        view->closed_under = (struct token){ 0 };
    /* Only the control file shows whether a promotion that was given up has come about. */
    if (seen->state == PG_PRIMARY || (own && seen->state == PG_ABSENT) ||
        (seen->was_primary && (own || !view->pg.was_primary)))
        view->unpromoted.no = 0;
    /* Without a primary, such a server would never accept the session that confirms its settings. */
    if (seen->unopened && seen->conf.upstream == 0 && !own)
        view->closed_under = cluster->token;
    struct archive_status archive = view->pg.wal.archive;
    archive.mode = seen->wal.archive.mode;
    memmove(&view->pg, seen, offsetof(struct pg_status, wal) + wal_status_size(&seen->wal));
    view->pg.wal.archive = archive;
    node_observe_volumes(view, cluster);
    high_water_observe_status(view, cluster);
    if (!primary)
        view->primary_since_us = 0;
    else if (view->primary_since_us == 0)
        view->primary_since_us = now_us;
    if (primary)
        observe_primary(view, cluster, seen);
    node_observe_lapse(view, cluster);
    logical_observe_standby(view, cluster);
}

/* -- plans and actions -------------------------------------------------------------------------------------------- */

/* After its time, an ordered restart does not begin any more. */
static void restart_go_on(struct node_view *view, enum restart_step next, int64_t now_us)
{
    view->restart = now_us < view->restart_until_us ? next : RESTART_NONE;
    if (view->restart == RESTART_STOP)
        view->restart_until_us = now_us + RESTART_PATIENCE_US;
}

void node_observe_prepared(struct node_view *view, const struct cluster *cluster, const char *refusal, int64_t now_us)
{
    if (view->restart == RESTART_PREPARE) {
        restart_go_on(view, RESTART_STOP, now_us);
        return;
    }
    view->prepared_for = cluster->operation.at;
    if (!refusal)
        return;
    view->refused_for = cluster->operation.at;
    (void)text_copy(view->refusal, sizeof view->refusal, refusal);
}

/* Without a session there is no checkpoint, and there are no clients to prepare. */
static void observe_remedy(struct node_view *view, const struct node_plan *plan, int64_t now_us)
{
    view->service.report.asks = plan->asks;
    if (!plan->restart)
        return;
    view->service.report.repairs = true;
    if (view->service.report.hindered & HINDERED(SESSION)) {
        view->service.restarted = true;
        view->service.restarted_us = now_us;
    }
    view->restart = view->pg.state == PG_PRIMARY ? RESTART_STOP : RESTART_CHECKPOINT;
    view->restart_until_us = now_us + RESTART_PATIENCE_US;
}

static void observe_comparison(struct node_view *view, const struct node_plan *plan, int64_t now_us)
{
    if (!plan->awaits_answer || view->comparison.waits_since_us == 0)
        view->comparison.waits_since_us = plan->awaits_answer ? now_us : 0;
    if (!plan->forked || high_water_of(view).forked)
        return;
    view->high_water = high_water_of(view);
    view->high_water.directory = view->directory;
    view->high_water.forked = view->high_water_unsaved = true;
}

/* Remembers that the primary knows the new directory (R37), so that the standby can restart after losing it. */
static void observe_identity(struct node_view *view, const struct cluster *cluster)
{
    const struct report *primary = node_primary_report(&(struct node_turn){ .cluster = cluster, .view = view });

    if (primary && primary->applied >= view->directory_at)
        view->directory_told_at = view->directory_at;
}

void node_observe_plan(struct node_view *view, const struct cluster *cluster, const struct node_plan *plan,
                       int64_t now_us)
{
    view->fence = plan->fence;
    if (plan->fence.unserved && cluster_fenced(cluster) && token_is(plan->fence.token, cluster->token) &&
        !token_is(view->high_water.unserved, cluster->primary.token)) {
        view->high_water.unserved = cluster->primary.token;
        view->high_water_unsaved = true;
    }
    view->lease.wanted_us = plan->lease_us;
    if (view->operation_seen != cluster->operation.at)
        view->operation_since_us = now_us;
    view->operation_seen = cluster->operation.at;
    if (cluster->primary.phase != PRIMARY_ELECTED && cluster->operation.kind != OPERATION_NONE)
        view->elected_since_us = 0;
    else if (cluster->primary.phase == PRIMARY_ELECTED && view->elected_since_us == 0)
        view->elected_since_us = now_us;
    observe_identity(view, cluster);
    observe_remedy(view, plan, now_us);
    observe_comparison(view, plan, now_us);
    if (node_guard_is_due(view, cluster, now_us))
        view->guard_due_us = now_us;
    if (plan->prepare_stop && view->preparing_for != cluster->operation.at) {
        view->preparing_for = cluster->operation.at;
        view->preparing_since_us = now_us;
    }
    /* During a rewind or clone the newest status query still shows the old data. */
    if (plan->diverged_under.no != 0 && !node_acts(view, ACT_REWIND) && !node_acts(view, ACT_CLONE)) {
        view->diverged_under = plan->diverged_under;
        view->diverged_at = plan->diverged_at;
    }
    view->foreign_shown = view->foreign_shown || plan->foreign_shown;
    if (plan->keeps_commits)
        view->confirmed.missed = cluster_member(cluster, view->node_id)->directory;
    if (plan->mark_unpermitted)
        observe_unpermitted(view);
    view->acting_cancelled = view->acting_cancelled || plan->cancel;
    if (plan->command_count > 0) {
        enum command_kind kind = plan->commands[0].kind;
        uint32_t refused = kind == view->proposed.kind ? view->proposed.refused : 0;
        view->proposed = (struct proposed){ kind, now_us, cluster->version, refused };
    }
}

void node_observe_start(struct node_view *view, const struct cluster *cluster, const struct node_plan *plan,
                        int64_t now_us)
{
    bool own_data = view->pg.state == PG_STOPPED && !node_other_system(cluster, &view->pg);

    view->reworked = (struct directory_id){ 0 };
    if (plan->forget_directory && own_data)
        view->reworked = view->directory;
    if (plan->forget_directory)
        view->directory = (struct directory_id){ 0 };
    /* A kill or a detach may begin before a status query has shown the effect of the action before it. */
    if (view->acting != ACT_KILL)
        view->unseen = view->acting;
    view->acting = plan->action.kind;
    if (view->acting == ACT_PROMOTE) {
        view->pg_stays_standby = false;
        view->checkpointed_under.no = 0; /* a restartpoint under the fence has the same token, and the old timeline */
    }
    view->acted_at_us = 0;
    if (plan->action.keeps_wal || plan->action.slot_plan.complete)
        view->keeps_wal = plan->action.keeps_wal || plan->action.slot_plan.keeps_wal;
    view->acting_conf = plan->action.conf;
    view->acting_cancelled = false;
    view->acting_since_us = now_us;
    view->acting_why = plan->why;
    view->acting_order = plan->action.order;
    view->acting_token = plan->action.token;
    view->acting_in = cluster->operation.at;
    view->acting_slots = node_slots(cluster, view->node_id);
    view->logical.woken_for = plan->action.slot_plan.copies_lag;
}

/* The data directory was rewound or cloned; `unchanged`: pg_rewind found nothing to do. */
static enum identity_change observe_rework(struct node_view *view, bool unchanged)
{
    view->foreign_shown = false;
    view->slots_at_us = 0; /* a rewind or clone copies no slots */
    *(unchanged ? &view->unchanged_under : &view->rewound_under) = view->acting_token;
    /* The WAL that the server wrote as a primary without permission is still there. */
    if (unchanged && directory_is_unpermitted(view->directory))
        return IDENTITY_KEEP;
    view->mark_unsaved = false;
    view->diverged_under = view->wal_gone_under = (struct token){ 0 };
    return IDENTITY_NEW;
}

/*
 * A standby cannot receive WAL without its slot, so a failure is soon tried again. If it lasts, other work of the node
 * goes first.
 */
static void observe_slots(struct node_view *view, bool done, int64_t now_us)
{
    bool soon = !done && (view->failed_kind != ACT_SLOTS || view->failed_count < SLOTS_TRIES);

    view->slots_for = view->acting_slots;
    view->slots_failed = !done;
    view->slots_at_us = soon ? now_us - SLOTS_EVERY_US + SLOTS_AGAIN_US : now_us;
}

static bool target_shuts_down(const struct node_view *view, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (view->reports[i] && view->reports[i]->node_id == cluster->operation.to)
            return cluster->operation.to != view->node_id && view->reports[i]->host_stops;
    return false;
}

static void observe_checkpoint(struct node_view *view, const struct cluster *cluster, const struct pg_result *result)
{
    bool done = result->code == 0;
    bool handing_over = view->acting_why == WHY_SWITCHOVER_STOP && view->acting_in == cluster->operation.at;

    view->checkpointed_for = view->acting_in;
    /* The shutdown would wait for the rest of the checkpoint while no client is served, and end in a crash. */
    if (handing_over && result->code == -(int)ERR_TIMEOUT && !view->host_stops) {
        view->refused_for = view->acting_in;
        (void)text_copy(view->refusal, sizeof view->refusal,
                        "its checkpoint has taken half of the time limit: try again, or with a longer --timeout");
    } else if (handing_over && target_shuts_down(view, cluster)) {
        /* Once it has stopped, the primary returns only by a promotion, which empties its unlogged tables. */
        view->refused_for = view->acting_in;
        (void)text_copy(view->refusal, sizeof view->refusal, "the host of the target is shutting down");
    }
    /* A checkpoint that began before the settings were in force proves nothing about them. */
    if (view->acting_conf.requirement_version == view->sync.version)
        view->sync.checkpoint_done = done;
    if (done)
        view->checkpointed_under = view->acting_token;
}

static void observe_failure(struct node_view *view, const struct pg_result *result, int64_t now_us)
{
    view->failed_count = view->failed_kind == result->kind ? view->failed_count + 1 : 1;
    view->failed_kind = result->kind;
    view->failed_code = result->code;
    view->failed_at_us = now_us;
}

/* The server answers, and its WAL receiver has not ended yet: it may wait for a busy disk. A restart would have to
 * replay all WAL since the last restartpoint, so the receiver gets some more tries. */
static bool receiver_is_late(const struct node_view *view, const struct pg_result *result)
{
    bool tried = view->failed_kind == ACT_DETACH && view->failed_count >= DETACH_TRIES;

    return result->kind == ACT_DETACH && view->pg.answering && !view->pg.from_files && view->pg.receiver && !tried;
}

/* Notes the effect of an action that has ended, by its kind. */
static enum identity_change observe_effect(struct node_view *view, const struct cluster *cluster,
                                           const struct pg_result *result, int64_t now_us)
{
    bool done = result->code == 0;

    switch (result->kind) {
    case ACT_SLOTS:
        observe_slots(view, done, now_us);
        break;
    case ACT_CHECKPOINT:
        observe_checkpoint(view, cluster, result);
        if (view->acting_why == WHY_PRIMARY_RESCUES && result->code != -(int)ERR_CANCELED)
            view->comparison.rescued_at_us = now_us;
        /* A checkpoint that gave way to another action is written again. */
        if (view->restart == RESTART_CHECKPOINT && result->code != -(int)ERR_CANCELED)
            restart_go_on(view, view->prepares_stop ? RESTART_PREPARE : RESTART_STOP, now_us);
        break;
    case ACT_START_PRIMARY:
        view->in_place = done;
        break;
    case ACT_STOP:
        high_water_observe_stop(view, result, now_us);
        /* The server itself has to find its end of WAL, or another try has to stop it. */
        if (!done && result->code != -(int)ERR_CANCELED && !high_water_check(view).broken)
            view->closed_under = (struct token){ 0 };
        break;
    case ACT_START_STANDBY:
    case ACT_DETACH:
        view->pg_stays_standby = view->pg_stays_standby || result->taken.no != 0; /* for promoted_unseen() */
        if (result->code == -(int)ERR_TIMEOUT && !receiver_is_late(view, result))
            view->closed_under = view->acting_token;
        break;
    case ACT_CONFIGURE:
        if (result->code == -(int)ERR_TIMEOUT)
            view->closed_under = view->acting_token;
        /* A server that another program started cannot be closed to clients. */
        if (!done && result->code != -(int)ERR_CANCELED && view->acting_conf.agent_only) {
            view->open_anyway = true;
            view->in_place = false;
        }
        break;
    case ACT_PROMOTE:
        view->in_place = false; /* that was an earlier server */
        view->taken = result->taken;
        if (done && result->taken.no == 0)
            view->unpromoted.no = 0;
        if (!done)
            view->promote_failed = view->acting_token;
        break;
    case ACT_REWIND:
    case ACT_CLONE:
        view->from_backup = done ? result->from_backup : view->from_backup;
        if (done)
            return observe_rework(view, result->unchanged);
        if (result->unchanged && view->reworked.no != 0 && view->directory.no == 0)
            return IDENTITY_RESTORE;
        break;
    default:
        break;
    }
    return IDENTITY_KEEP;
}

enum identity_change node_observe_result(struct node_view *view, const struct cluster *cluster,
                                         const struct pg_result *result, int64_t now_us)
{
    view->acted_at_us = now_us;
    node_observe_order(view, result, now_us);
    keeping_observe_result(view, result, now_us);
    source_observe_result(view, result);
    if (act_is_errand(result->kind))
        return IDENTITY_KEEP;
    repair_note(&view->repair, result, view->acting_token);
    enum identity_change change = observe_effect(view, cluster, result, now_us);
    if (result->code == 0)
        view->failed_at_us = view->failed_count = 0;
    else if (!view->acting_cancelled)
        observe_failure(view, result, now_us);
    return change;
}
