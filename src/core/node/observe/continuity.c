/* continuity.c - finds a blind spot in the WAL, and ends it. See state/continuity.h. */
#include "core/node/facts/continuity.h"
#include "core/node/facts/comparison.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/observe/observe.h"

#define START_SLACK_US INT64_C(1000000) /* between the time of a file and the server's own start time */
#define LEVEL_BYTES (UINT64_C(1) << 20) /* a standby within this distance of the mark had not fallen behind */

static void continuity_store(struct node_view *view, struct continuity next)
{
    view->high_water = high_water_of(view);
    view->high_water.directory = view->directory;
    view->high_water.continuity = next;
    view->high_water_unsaved = true;
}

/* Returns whether the server has run without a daemon's knowledge since the mark was last raised. */
static bool continuity_ran_unwatched(const struct node_view *view, const struct cluster *cluster)
{
    const struct high_water mark = high_water_of(view);
    const struct wal_lookup *found = &view->evidence.found;

    if (view->wal.continuity.own_start)
        return false;
    if (mark.continuity.server_us != 0 && found->started_us > mark.continuity.server_us + START_SLACK_US)
        return true;
    /* The watched server may have kept running without a daemon, as in a pause, and lost its slots meanwhile. */
    if (found->has_marker)
        return false;
    /* Single-user mode starts no postmaster, so only the missing marker shows it. That mode may have ended with a
     * shutdown or a crash. If it still runs, its process counts as an orphan. Only a primary has a marker. */
    if (view->pg.state != PG_STOPPED && view->pg.state != PG_ORPHANS)
        return false;
    if (!view->stop_watched)
        return mark.wrote;
    /* The watched end of a server may have removed the record, but no WAL is written after that end. */
    return continuity_is_of_primary(view, cluster) && view->wal.continuity.stopped_at.at != 0 &&
           view->wal.continuity.stopped_at.at != view->pg.end.at;
}

/*
 * The slots of a primary excuse nothing. They outlast pg_resetwal and the removal of their WAL, and whoever has run the
 * server can advance them or create new ones. Only another node can show that this one has the acknowledged commits.
 */
static void continuity_note_blind_spot(struct node_view *view, const struct cluster *cluster, bool lost_record)
{
    const struct high_water mark = high_water_of(view);
    struct continuity next = mark.continuity;
    struct lsn from = { 1 };

    if (!continuity_is_of_primary(view, cluster))
        from.at = high_water_record(view).end.at - 1;
    else if (!continuity_is_synchronous(cluster) && mark.end.lsn.at > LEVEL_BYTES)
        from.at = mark.end.lsn.at - LEVEL_BYTES;
    if (next.unproved.at == 0 || from.at < next.unproved.at)
        next.unproved = from;
    next.blind = view->pg.timeline;
    next.needs_proof = next.needs_proof || (lost_record && (mark.wrote || view->evidence.found.slotless));
    continuity_store(view, next);
}

bool continuity_observe_status(struct node_view *view, const struct cluster *cluster)
{
    const struct pg_status *pg = &view->pg;
    const struct wal_record record = high_water_record(view);
    struct continuity_memory *memory = &view->wal.continuity;
    const bool missing = view->evidence.found.result == LOOKUP_MISSING &&
                         wal_record_equals(record, view->evidence.expected) && record.timeline.no == pg->timeline.no &&
                         record.end.at < pg->end.at && record.end.at != memory->judged.at;
    const bool found_stopped = pg->state == PG_STOPPED && pg->was_primary && !view->stop_watched;
    const bool unmarked = found_stopped && view->high_water.directory.no == 0;

    if (cluster_follows(cluster))
        return true;
    if (!view->hello)
        return !missing && !unmarked;
    if (missing && continuity_ran_unwatched(view, cluster))
        continuity_note_blind_spot(view, cluster, true);
    else if (unmarked && continuity_is_of_primary(view, cluster) && continuity_is_synchronous(cluster))
        continuity_note_blind_spot(view, cluster, false);
    if (pg->state == PG_STOPPED && pg->end_final)
        memory->stopped_at = pg->end;
    else if (memory->own_start || pg->state == PG_PRIMARY || pg->state == PG_STANDBY)
        memory->stopped_at.at = 0;
    if (missing)
        memory->judged = record.end;

    struct continuity next = high_water_of(view).continuity;
    /* The whole host may have been reverted to a snapshot. Then a standby has WAL beyond this end. */
    if (found_stopped && pg->end_final && next.unproved.at == 0 && continuity_is_of_primary(view, cluster)) {
        next.unproved = pg->end;
        continuity_store(view, next);
    } else if ((pg->state == PG_PRIMARY || pg->state == PG_STANDBY) && !pg->from_files &&
               next.server_us != pg->postmaster_started_us) {
        next.server_us = pg->postmaster_started_us;
        continuity_store(view, next);
    }
    return true;
}

/* A standby has WAL that this primary still has, or this standby has replayed WAL from its upstream. */
static bool continuity_streams(const struct node_view *view, const struct cluster *cluster)
{
    const struct pg_status *pg = &view->pg;

    for (uint32_t i = 0; i < pg->walsender_count && pg->state == PG_PRIMARY; i++) {
        const struct walsender_status *walsender = &pg->walsenders[i];
        /* The replay of a delayed or slow standby may always be older than the primary's oldest segment. */
        const struct lsn has = lsn_max(walsender->flushed, walsender->replayed);
        if (cluster_member_by_name(cluster, walsender->name) && has.at > pg->wal.room.oldest.at && has.at <= pg->end.at)
            return true;
    }
    return node_has_streamed(view);
}

/* Another node shares a record with this one. That record lies after the blind spot, since pg_wal still has it. */
static bool continuity_is_vouched_for(const struct node_view *view, const struct cluster *cluster)
{
    /* Until it has read its end of WAL, a node names the marked record, which is the very one that it has lost. */
    const bool names_lost = view->evidence.found.result == LOOKUP_MISSING &&
                            wal_record_equals(view->evidence.expected, view->comparison.last);

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct wal_answer *own = &view->comparison.questions[i].answer;
        const struct report *other = view->reports[i];
        if (other && ((own->node_id == other->node_id && own->match == MATCH_SAME) ||
                      (!names_lost && comparison_ask(view, other) == MATCH_SAME)))
            return true;
    }
    return false;
}

static bool continuity_find_suspect(const struct node_view *view, const struct cluster *cluster)
{
    const struct continuity known = high_water_of(view).continuity;

    if (known.blind.no == 0 || known.blind.no != view->pg.timeline.no || view->pg.state == PG_PRIMARY ||
        cluster_follows(cluster))
        return false;
    /* During a pause, raftmgrd drops the slots itself. A reverted node may first replay a pause that has ended. */
    if (cluster->primary.node_id != view->node_id)
        return known.needs_proof && (high_water_of(view).wrote || cluster->pause == PAUSE_OFF);
    if (!continuity_is_of_primary(view, cluster) || !continuity_is_synchronous(cluster))
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct wal_question *question = &view->comparison.questions[i];
        if (question->answer.node_id != 0 && question->hidden && cluster_requires(cluster, &cluster->members[i]))
            return true;
    }
    return known.needs_proof;
}

void continuity_observe_others(struct node_view *view, const struct cluster *cluster)
{
    struct continuity_memory *memory = &view->wal.continuity;
    const struct continuity known = high_water_of(view).continuity;

    if (node_acts(view, ACT_START_STANDBY) || node_acts(view, ACT_START_PRIMARY) || node_acts(view, ACT_PROMOTE))
        memory->own_start = true;
    else if (view->pg.state != PG_STARTING && !view->pg.from_files)
        memory->own_start = false; /* from now on the mark names that server */
    if (known.unproved.at != 0 &&
        (continuity_streams(view, cluster) || (known.blind.no != 0 && continuity_is_vouched_for(view, cluster))))
        continuity_store(view, (struct continuity){ .server_us = known.server_us });
    memory->suspect = continuity_find_suspect(view, cluster);
}
