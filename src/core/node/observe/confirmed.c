/* confirmed.c - notes how far this node's WAL is confirmed. See state/confirmed.h. */
#include "core/node/facts/confirmed.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/observe/observe.h"
#include "core/wal/wal_held.h"

static void confirmed_raise(struct wal_point *point, struct wal_point to)
{
    if (wal_point_cmp(to, *point) > 0)
        *point = to;
}

/* The observed position is certain now, so it is saved with the high-water mark. */
static void confirmed_settle(struct node_view *view)
{
    struct high_water mark = high_water_of(view);

    if (wal_point_cmp(view->confirmed.observed, mark.confirmed) <= 0)
        return;
    mark.directory = view->directory;
    mark.confirmed = view->confirmed.observed;
    view->high_water = mark;
    view->high_water_unsaved = true;
}

void confirmed_observe_state(struct node_view *view, const struct cluster *cluster, enum command_kind kind)
{
    const struct member *self = cluster_member_by_raft(cluster, view->raft_id);
    struct confirmed *memory = &view->confirmed;

    if (kind == COMMAND_COUNT || !self || cluster_follows(cluster))
        *memory = (struct confirmed){ .missed = memory->missed, .copied = memory->copied };
    if (!self)
        return;
    /* Before an END, this node may have counted standbys that had left already. */
    if (kind == COMMAND_END || !directory_is(view->directory, memory->terms.directory))
        memory->observed = (struct wal_point){ 0 };
    if (kind == COMMAND_ELECT) {
        preserved_record_election(&memory->preserved, cluster, &memory->terms);
        confirmed_settle(view);
    }
    if (self->written_off || self->node_id == cluster->primary.node_id ||
        !directory_is(memory->missed, self->directory))
        memory->missed.no = 0;
    memory->terms = preserved_next_terms(cluster, self);
}

/* The data directory is the one that the log knows, and its WAL is on the primary's timeline. */
static bool confirmed_is_on_timeline(const struct node_view *view, const struct cluster *cluster,
                                     const struct pg_status *pg)
{
    const struct member *self = cluster_member_by_raft(cluster, view->raft_id);

    return view->hello && self && directory_is(view->directory, self->directory) && !node_other_system(cluster, pg) &&
           !high_water_differs(view) && pg->timeline.no == cluster->primary.timeline.no &&
           cluster_owns_wal(cluster, &pg->history, pg->timeline);
}

/*
 * Returns the highest position on the primary's timeline that k standbys of the newest requirement have, or zeroes.
 * `positions` is indexed like the members. An older requirement does not count, because its END may be committed.
 */
static struct wal_point confirmed_find_quorum(const struct cluster *cluster, const struct history *history,
                                              const struct lsn *positions)
{
    const struct requirement *newest = cluster_requirement(cluster);
    struct lsn begin = cluster->primary.position;
    struct wal_point found = { 0 };

    if (history->count > 0)
        begin = lsn_max(begin, history->rows[history->count - 1].end);
    for (uint32_t i = 0; i < cluster->member_count && newest->k > 0; i++) {
        uint32_t holders = 0;
        if (lsn_cmp(positions[i], lsn_max(begin, found.lsn)) <= 0)
            continue;
        for (uint32_t j = 0; j < cluster->member_count; j++)
            holders +=
                lsn_cmp(positions[j], positions[i]) >= 0 && requirement_names(newest, cluster->members[j].directory);
        if (holders >= newest->k)
            found = (struct wal_point){ cluster->primary.timeline, positions[i] };
    }
    return found;
}

/* Returns the connection through which the member confirms commits under the newest requirement, or NULL. */
static const struct walsender_status *confirmed_find_walsender(const struct cluster *cluster,
                                                               const struct pg_status *pg, const struct member *member)
{
    if (pg->state != PG_PRIMARY || pg->from_files || pg->conf.requirement_version != cluster->requirement_version)
        return NULL;
    for (uint32_t i = 0; i < pg->walsender_count; i++) {
        const struct walsender_status *walsender = &pg->walsenders[i];
        if (walsender->synchronous && walsender->streaming && walsender->flushed.at != 0 &&
            sync_set_is_own(member, walsender) && cluster_member_by_name(cluster, walsender->name) == member)
            return walsender;
    }
    return NULL;
}

/*
 * Returns how far the member has confirmed whole records. If it has disconnected since the previous status, its slot
 * shows its last confirmation. An idle slot proves nothing later on, because it may have been created anew.
 */
static struct lsn confirmed_find_flushed(const struct cluster *cluster, const struct pg_status *before,
                                         const struct pg_status *seen, const struct member *member)
{
    const struct walsender_status *walsender = confirmed_find_walsender(cluster, seen, member);

    if (walsender)
        return walsender->whole;
    walsender = confirmed_find_walsender(cluster, before, member);
    for (uint32_t i = 0; walsender && i < seen->wal.slot_count; i++) {
        const struct slot_status *slot = &seen->wal.slots[i];
        if (slot->whole && !slot->active && strcmp(slot->name, walsender->slot) == 0)
            return slot->from;
    }
    return (struct lsn){ 0 };
}

void confirmed_observe_status(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen)
{
    struct lsn flushed[MEMBERS_MAX];

    if (seen->state != PG_PRIMARY || cluster->primary.node_id != view->node_id ||
        !confirmed_is_on_timeline(view, cluster, seen))
        return;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        flushed[i] = confirmed_find_flushed(cluster, &view->pg, seen, &cluster->members[i]);
    confirmed_raise(&view->confirmed.observed, confirmed_find_quorum(cluster, &seen->history, flushed));
    confirmed_settle(view);
}

/* Notes the end of WAL before the first copy begins, because an election may still rest on the report of that end. */
static void confirmed_observe_copy(struct node_view *view, const struct cluster *cluster)
{
    struct copied_wal *copied = &view->confirmed.copied;

    if (view->fetch_from == 0 || !cluster_fenced(cluster))
        return;
    if (!confirmed_ends_with_copy(view))
        *copied = (struct copied_wal){ .directory = view->directory, .from = { view->pg.timeline, view->pg.end } };
    copied->last = cluster->primary.timeline;
}

/*
 * Returns how far a standby has replayed the primary's timeline. Unlike `end`, that is never within a record.
 * Only WAL that this primary has streamed counts. So another standby must still follow it, and not the winner of an
 * election that this node has not applied. Once it has detached, it may have added a copy or a tail.
 */
static struct lsn confirmed_find_replayed(const struct node_view *view, const struct cluster *cluster, uint32_t index)
{
    const struct member *member = &cluster->members[index];
    const struct report *report = view->reports[index];
    const struct timeline timeline = cluster->primary.timeline;

    if (member->raft_id == view->raft_id && view->pg.state == PG_STANDBY && !view->pg.from_files)
        return confirmed_ends_with_copy(view) ? (struct lsn){ 0 } : view->pg.replayed;
    if (!report || !report->hello || !report->following || report->comparison.foreign ||
        report->applied > cluster->version)
        return (struct lsn){ 0 };
    if (report->pg_state == PG_STANDBY && !report->pg_from_files && report->timeline.no == timeline.no &&
        directory_is(report->directory, member->directory) && cluster_owns_wal(cluster, &report->history, timeline))
        return report->replayed;
    return (struct lsn){ 0 };
}

/*
 * A requirement ends only when the next one covers all WAL that the primary had when it applied that next one (G3.1).
 * So a position is certain if the primary has reached it without applying an entry that this node lacks.
 */
static void confirmed_settle_by_primary(struct node_view *view, const struct cluster *cluster)
{
    const struct report *report = view->primary;
    const struct wal_point *observed = &view->confirmed.observed;

    if (cluster->primary.node_id == view->node_id ||
        (report && report->pg_state == PG_PRIMARY && report->hello && report->applied <= cluster->version &&
         report->timeline.no == observed->timeline.no && lsn_cmp(observed->lsn, report->end) <= 0))
        confirmed_settle(view);
}

void confirmed_observe_reports(struct node_view *view, const struct cluster *cluster)
{
    struct lsn replayed[MEMBERS_MAX];

    confirmed_observe_copy(view, cluster);
    if (cluster->primary.phase != PRIMARY_ACTIVE || !confirmed_is_on_timeline(view, cluster, &view->pg))
        return;
    confirmed_settle_by_primary(view, cluster); /* under load, the new position is often ahead of the report */
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        replayed[i] = confirmed_find_replayed(view, cluster, i);
        /* A standby can only keep the WAL that it has. */
        if (cluster->primary.node_id != view->node_id && lsn_cmp(replayed[i], view->pg.end) > 0)
            replayed[i] = view->pg.end;
    }
    confirmed_raise(&view->confirmed.observed, confirmed_find_quorum(cluster, &view->pg.history, replayed));
    confirmed_settle_by_primary(view, cluster);
}
