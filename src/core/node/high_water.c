/* high_water.c - see high_water.h. */
#include "core/node/high_water.h"

#include "core/log/generation.h"
#include "core/node/node.h"
#include "core/wal_held.h"

#define READ_AGAIN_US INT64_C(15000000)
#define STUCK_US INT64_C(3000000) /* the startup process tries again every 500 ms */

struct high_water high_water_of(const struct node_view *view)
{
    bool applies = view->directory.no != 0 && directory_is(view->high_water.directory, view->directory);

    return applies ? view->high_water : (struct high_water){ 0 };
}

static struct wal_memory high_water_recall(const struct node_view *view)
{
    return directory_is(view->wal.directory, view->directory) ? view->wal
                                                              : (struct wal_memory){ .directory = view->directory };
}

bool high_water_differs(const struct node_view *view)
{
    return high_water_recall(view).differs || high_water_of(view).strayed;
}

struct wal_record high_water_record(const struct node_view *view)
{
    const struct high_water mark = high_water_of(view);

    return mark.record.end.at != 0 ? mark.record
                                   : (struct wal_record){ .timeline = mark.end.timeline, .end = mark.end.lsn };
}

bool high_water_may_observe(const struct node_view *view, const struct cluster *cluster)
{
    if (cluster->cluster_id == 0 || view->directory.no == 0 || directory_is_unpermitted(view->directory))
        return false;
    if (node_acts(view, ACT_REWIND) || node_acts(view, ACT_CLONE) || work_owns_data(&view->work))
        return false;
    return !node_other_system(cluster, &view->pg) && !view->pg.needs_wal && view->pg.volumes == VOLUMES_COMPLETE;
}

/* The server was a standby at its mark, and has since been started without standby.signal. */
static bool high_water_ran_as_primary(const struct node_view *view, const struct cluster *cluster)
{
    const struct pg_status *pg = &view->pg;
    const struct high_water mark = high_water_of(view);
    const bool stopped_as_primary = pg->state == PG_STOPPED && pg->was_primary && !pg->unstarted_copy;
    const bool standby_at_mark = mark.end.lsn.at != 0 && !mark.wrote;
    const bool on_timeline_of_mark = pg->timeline.no == mark.end.timeline.no;

    if (!stopped_as_primary || !standby_at_mark || !on_timeline_of_mark)
        return false;
    /* Before this node's HELLO, the agreed state may be outdated, and so proves no permission (R10). */
    if (!view->hello)
        return true;
    const bool had_permission =
        cluster->primary.node_id == view->node_id || cluster_gave_to(cluster, view->node_id, pg->timeline);
    return !had_permission;
}

/* A later timeline ends the finding, since only an accepted loss leads there. So does the return of the right files. */
static void high_water_check_record(struct node_view *view)
{
    const struct wal_record record = high_water_record(view);
    const enum wal_match match = wal_record_match(record, view->evidence.found);

    if (view->pg.timeline.no > record.timeline.no)
        view->wal.differs = false;
    else if (wal_record_equals(record, view->evidence.expected) && match != MATCH_UNKNOWN)
        view->wal.differs = match == MATCH_DIFFERENT;
}

/*
 * Whether the status shows all WAL that the server has. A primary and a streaming standby have read all of pg_wal. They
 * are compared only until they have reached the mark, because the answers of two sessions may arrive out of order.
 */
static bool high_water_sees_all(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;

    if (pg->from_files || pg->timeline.no == 0)
        return false;
    if (pg->state == PG_PRIMARY || (pg->state == PG_STANDBY && pg->receiver_streaming))
        return pg->postmaster_started_us != view->wal.reached_by;
    return pg->end_final && (pg->state == PG_STANDBY || pg->state == PG_STOPPED);
}

/* Notes a replay that waits for WAL which the server has received already, or which it had and should receive again. */
static void high_water_watch_replay(struct wal_memory *memory, const struct pg_status *pg)
{
    const bool owed = lsn_cmp(pg->flushed, pg->replayed) > 0 || (memory->short_at.at != 0 && pg->conf.upstream != 0);

    if (pg->state != PG_STANDBY || lsn_cmp(pg->replayed, memory->stuck.at) != 0)
        memory->stuck.lasts = false;
    if (pg->state != PG_STANDBY)
        memory->stuck.since_us = pg->at_us; /* a restarted server gets its time again */
    if (pg->state != PG_STANDBY || !pg->replay_starved || !owed)
        return;
    if (lsn_cmp(pg->replayed, memory->stuck.at) != 0) {
        memory->stuck.at = pg->replayed;
        memory->stuck.since_us = pg->at_us;
        memory->stuck.server = pg->postmaster_started_us;
    }
    memory->stuck.lasts = pg->at_us - memory->stuck.since_us >= STUCK_US;
}

static void high_water_compare(struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    struct wal_memory *memory = &view->wal;
    const struct wal_point end = { pg->timeline, pg->end };
    const bool session = (pg->state == PG_PRIMARY || pg->state == PG_STANDBY) && !pg->from_files;
    const bool complete = high_water_sees_all(view);
    const bool reached = wal_point_cmp(end, high_water_of(view).end) >= 0;

    memory->broken = pg->wal_broken || (memory->broken && !session && !complete);
    memory->unopened = pg->unopened || (memory->unopened && !session);
    memory->unreadable = memory->unreadable && !session;
    high_water_watch_replay(memory, pg);
    if (memory->stuck.lasts)
        memory->short_at = pg->replayed;
    else if (reached && (session || complete || pg->state == PG_PRIMARY))
        memory->short_at.at = 0;
    else if (complete)
        memory->short_at = pg->end;
    if (reached && session)
        memory->reached_by = pg->postmaster_started_us;

    if (pg->state == PG_PRIMARY || pg->receiver_streaming || node_acts(view, ACT_RECEIVE))
        memory->end = (struct wal_point){ 0 };
    else if (complete)
        memory->end = end;
    else if (pg->stored.end.at != 0)
        memory->end = (struct wal_point){ pg->stored.timeline, pg->stored.end };
}

static void high_water_raise(struct node_view *view, struct lsn flushed)
{
    const struct wal_point end = { view->pg.timeline, flushed };

    if (flushed.at == 0 || wal_point_cmp(end, high_water_of(view).end) <= 0)
        return;
    view->high_water = high_water_of(view);
    view->high_water.directory = view->directory;
    view->high_water.end = end;
    view->high_water.wrote = view->pg.was_primary;
    view->high_water_unsaved = true;
}

void high_water_observe_status(struct node_view *view, const struct cluster *cluster)
{
    const struct wal_record newest = view->evidence.flushed;
    struct high_water *mark = &view->high_water;

    if (!high_water_may_observe(view, cluster))
        return;
    /* The next start as a standby erases that trace from the control file, so the mark keeps it. */
    if (high_water_ran_as_primary(view, cluster)) {
        if (!view->hello)
            return;
        mark->strayed = mark->wrote = view->high_water_unsaved = true;
    }
    view->wal = high_water_recall(view);
    high_water_compare(view);
    high_water_check_record(view);
    /* An operator has chosen this node's side of the fork. */
    if (view->hello && view->pg.state == PG_PRIMARY && cluster_is_primary(cluster, view->node_id))
        mark->forked = mark->strayed = false;
    if (high_water_differs(view) || high_water_of(view).forked || !continuity_observe_status(view, cluster))
        return;
    high_water_raise(view, view->pg.flushed);
    if (newest.end.at != mark->record.end.at &&
        wal_point_cmp((struct wal_point){ newest.timeline, newest.end }, high_water_of(view).end) == 0) {
        mark->record = newest;
        view->high_water_unsaved = true;
    }
}

/* The furthest position on this timeline that an election has named, or that another member reports. */
static struct lsn high_water_of_others(const struct node_view *view, const struct cluster *cluster,
                                       struct timeline timeline)
{
    const struct known_timeline *newest = cluster_known_timeline(cluster, cluster->primary.timeline);
    struct lsn furthest = { 0 };

    if (cluster->primary.timeline.no != timeline.no)
        return newest && newest->parent.no == timeline.no && !generation_begins(cluster) ? newest->floor : furthest;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        if (!report || report->directory.no == 0 || !directory_is(report->directory, cluster->members[i].directory) ||
            !cluster_owns_wal(cluster, &report->history, report->timeline))
            continue;
        /* More WAL proves a loss only if it continues this node's. */
        if (report->comparison.foreign || comparison_disagrees(view, i) ||
            comparison_ask(view, report) == MATCH_PENDING)
            continue;
        if (report->wal_check.end.timeline.no == timeline.no)
            furthest = lsn_max(furthest, report->wal_check.end.lsn);
        if (report->pg_state == PG_STANDBY && !report->pg_from_files && report->timeline.no == timeline.no)
            furthest = lsn_max(furthest, report->replayed);
    }
    return furthest;
}

/* A cold copy of the primary has a primary's control file too. But unlike a strayed standby, it has no WAL of its own.
 */
static void high_water_acquit(struct node_view *view)
{
    if (!high_water_of(view).strayed || view->wal.end.lsn.at != view->comparison.last.end.at ||
        comparison_ask(view, view->primary) != MATCH_SAME)
        return;
    view->high_water.strayed = false;
    view->high_water_unsaved = true;
}

/* A primary sends only WAL that it has flushed. So this finds a loss that is too recent for the node's own mark. */
void high_water_observe_others(struct node_view *view, const struct cluster *cluster)
{
    const struct pg_status *pg = &view->pg;
    const struct known_timeline *own = cluster_known_timeline(cluster, pg->timeline);
    const bool wrote = pg->was_primary || node_replayed_own_wal(view, cluster);

    high_water_acquit(view);
    if (pg->state != PG_STOPPED || !wrote || !pg->end_final || pg->unstarted_copy || view->acting != ACT_NONE || !own ||
        own->node_id != view->node_id || !high_water_may_observe(view, cluster))
        return;
    const struct lsn sent = high_water_of_others(view, cluster, pg->timeline);
    if (lsn_cmp(sent, pg->end) <= 0)
        return;
    high_water_raise(view, sent);
    view->high_water.wrote = true;
    high_water_observe_status(view, cluster);
}

void high_water_observe_stop(struct node_view *view, const struct pg_result *result, int64_t now_us)
{
    if (!result->read_wal || result->code == -(int)ERR_CANCELED)
        return;
    view->wal.read_at_us = now_us;
    view->wal.unreadable = result->code != 0;
}

struct wal_check high_water_check(const struct node_view *view)
{
    const struct wal_memory memory = high_water_recall(view);

    return (struct wal_check){
        .end = memory.end,
        .is_short = memory.short_at.at != 0 || high_water_differs(view) || high_water_of(view).forked ||
                    continuity_is_suspect(view),
        /* Either sign alone has harmless causes, such as a missing pg_waldump or a transaction with many savepoints. */
        .broken = memory.broken || (memory.unreadable && memory.unopened),
        .unstartable = repair_due(&view->repair),
        .unopened = view->pg.unopened,
    };
}

/* Returns whether a stream or the running primary's answer may still clear this suspect standby. */
static bool high_water_awaits_proof(const struct node_view *view)
{
    return view->pg.receiver_streaming || (view->primary && view->primary->pg_state == PG_PRIMARY &&
                                           comparison_ask(view, view->primary) == MATCH_PENDING);
}

bool high_water_describe(const struct node_view *view, char ret_text[TEXT_SIZE])
{
    const struct wal_check check = high_water_check(view);

    ret_text[0] = '\0';
    if (check.broken)
        (void)text_copy(ret_text, TEXT_SIZE, "WAL that its recovery needs is damaged or missing in pg_wal");
    else if (high_water_of(view).forked)
        (void)text_copy(ret_text, TEXT_SIZE,
                        "its WAL differs from the primary's on the same timeline: one of the two was reverted to a "
                        "snapshot, reset, or written to by hand");
    else if (high_water_recall(view).differs)
        (void)text_print(ret_text, TEXT_SIZE,
                         "its WAL does not continue what the node had flushed up to " LSN_FORMAT
                         ": it was replaced, for example by pg_resetwal",
                         LSN_PARTS(view->high_water.end.lsn));
    else if (high_water_of(view).strayed)
        (void)text_copy(ret_text, TEXT_SIZE,
                        "its server has run as a primary without standby.signal, so it has WAL of its own");
    else if (continuity_is_suspect(view) && high_water_awaits_proof(view))
        return false;
    else if (continuity_is_suspect(view))
        (void)text_copy(ret_text, TEXT_SIZE,
                        "its server has run without raftmgrd, and has removed WAL that a slot should have kept. So it "
                        "cannot be compared with the other nodes, and may lack commits, for example after pg_resetwal");
    else if (check.is_short && comparison_ask(view, view->primary) != MATCH_DAMAGED)
        (void)text_print(ret_text, TEXT_SIZE,
                         "its WAL is damaged, missing or outdated: it ends at " LSN_FORMAT
                         ", but the node had flushed it up to " LSN_FORMAT,
                         LSN_PARTS(view->wal.short_at), LSN_PARTS(view->high_water.end.lsn));
    return ret_text[0] != '\0';
}

void node_read_damaged_again(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->pg.state == PG_STOPPED && wal_check_is_damaged(high_water_check(view)) && view->acting == ACT_NONE &&
        turn->plan->action.kind == ACT_NONE && turn->now_us - view->wal.read_at_us >= READ_AGAIN_US)
        node_want(turn, ACT_STOP, LONG_TIMEOUT_US, NULL)->read_end = true;
}

/*
 * A standby that is only short receives the missing WAL again. A former primary cannot do that: its tables may contain
 * changes from the lost WAL, which the new primary never had and which pg_rewind would not find.
 */
bool node_replaces_damaged(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct wal_check check = high_water_check(view);
    const struct high_water mark = high_water_of(view);
    const enum wal_match match = comparison_ask(view, node_primary_report(turn));
    /* If the primary lacks the marked record too, its stream has replaced that record, and the data is kept. */
    const bool replaced = high_water_differs(view) && match != MATCH_PENDING && match != MATCH_DIFFERENT;
    const bool lost_own_wal = check.is_short && mark.wrote;
    const bool needs_clone = check.broken || replaced || lost_own_wal;
    const bool must_be_kept = mark.forked || node_is_last_copy(turn, GIVE_UP_SERVER);
    const bool stopped_or_standby = view->pg.state == PG_STOPPED || view->pg.state == PG_STANDBY;

    if (!needs_clone || must_be_kept || !stopped_or_standby)
        return false;
    if (mark.strayed && (view->acting == ACT_STOP || node_awaits_comparison(turn))) {
        node_because(turn, WHY_STANDBY_COMPARE, NULL);
        return true;
    }
    if (view->pg.state == PG_STANDBY) {
        (void)node_read_stopped(turn, WHY_WAL_DAMAGED); /* confirms the finding on disk */
    } else if (view->rejoin == REJOIN_CLONE) {
        node_rewind_or_clone(turn, ACT_CLONE, WHY_STANDBY_CLONE);
        turn->plan->action.once = !node_has_unproved_backup(turn);
        return true;
    }
    node_because_of(turn, WHY_WAL_DAMAGED, PROBLEM_STANDBY_DAMAGED, "its WAL is damaged, so it needs a new clone");
    return true;
}

/*
 * PostgreSQL asks for a damaged record again, but it ends the receiver before that arrives, because it remembers having
 * received the position. After a restart it waits for it. If that does not help, the upstream's copy is damaged too.
 */
bool node_restarts_stuck(struct node_turn *turn)
{
    const struct wal_memory memory = high_water_recall(turn->view);

    if (!memory.stuck.lasts || !node_primary_report(turn))
        return false;
    if (memory.stuck.server != turn->view->pg.postmaster_started_us) {
        turn->care.chore = CHORE_STUCK;
        return true;
    }
    if (node_is_last_copy(turn, GIVE_UP_SERVER) || node_awaits_comparison(turn))
        return true;
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = STOP_TIMEOUT_US / 2;
    node_because_of(turn, WHY_WAL_DAMAGED, PROBLEM_STANDBY_REJOINING,
                    "restarts, in order to receive the damaged WAL again");
    return true;
}

/*
 * A WAL receiver begins at the start of a segment, and overwrites what the standby has there. If the elected node's WAL
 * is damaged, that would destroy the sound copy. So no node follows it before it has replayed that WAL (G3.19).
 */
bool node_awaits_replay(struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct report *winner = turn->view->primary;

    if (primary->phase != PRIMARY_ELECTED ||
        (winner && winner->pg_answering && lsn_cmp(winner->replayed, primary->position) >= 0))
        return false;
    node_because(turn, WHY_STANDBY_COMPARE, "waits until the elected node has replayed its WAL");
    return true;
}
