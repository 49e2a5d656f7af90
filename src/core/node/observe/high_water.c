/* high_water.c - raises the high-water mark, and notes where the WAL ends. See state/high_water.h. */
#include "core/node/facts/high_water.h"
#include "core/log/generation.h"
#include "core/node/facts/comparison.h"
#include "core/node/facts/facts.h"
#include "core/node/observe/observe.h"

#define STUCK_US INT64_C(3000000) /* the startup process tries again every 500 ms */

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
