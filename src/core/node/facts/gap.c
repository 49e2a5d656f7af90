/* gap.c - see gap.h. */
#include "core/node/facts/gap.h"

#include "core/wal/archive.h"
#include "core/wal/wal_limit.h"

const struct report *gap_other_primary(const struct node_view *view)
{
    return view->primary && view->primary->node_id != view->node_id ? view->primary : NULL;
}

/* A new primary reports a gap only after it has taken over the archiving. */
bool gap_is_reported(const struct report *primary)
{
    return primary && primary->timeline.no != 0 && primary->wal.archive.timeline.no == primary->timeline.no;
}

struct wal_range gap_find(const struct node_view *view)
{
    const struct report *primary = gap_other_primary(view);
    const struct archive_mark *mark = gap_is_reported(primary) ? &primary->wal.archive : &view->pg.wal.archive.mark;

    return (struct wal_range){ mark->gap_from, mark->gap_to };
}

/* A server that has just started does not know the end of its WAL yet, so a search may miss segments. */
static bool gap_awaits_replay(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;

    return pg->end.at < gap_find(view).to.at && pg->timeline.no < pg->wal.archive.mark.timeline.no;
}

struct wal_range gap_find_searchable(const struct node_view *view)
{
    const struct wal_range gap = gap_find(view);

    return (struct wal_range){ gap.from, gap_awaits_replay(view) ? lsn_max(gap.from, view->pg.end) : gap.to };
}

bool gap_is_searched(const struct node_view *view)
{
    const struct wal_range gap = gap_find_searchable(view);
    const struct wal_range *searched = &view->pg.wal.archive.searched;

    return gap.from.at == searched->from.at && gap.to.at == searched->to.at;
}

/* Where the WAL ends that this node shares with the primary. */
static struct lsn gap_find_common_end(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    const struct report *primary = gap_other_primary(view);

    if (!gap_is_reported(primary))
        return pg->end;
    if (primary->system_identifier != pg->system_identifier)
        return (struct lsn){ 0 };
    const struct fork fork = history_fork((struct lineage){ &pg->history, pg->timeline, pg->end },
                                          (struct lineage){ &primary->history, primary->timeline, primary->end });
    return fork.at;
}

void gap_count_segment(const struct node_view *view, const char *name, struct wal_range *held)
{
    const uint64_t segment_bytes = view->pg.wal.room.segment_bytes;
    const struct wal_range gap = gap_find(view);
    struct lsn at;

    if (segment_bytes == 0 || !wal_file_position(name, segment_bytes, &at) || at.at < gap.from.at ||
        at.at >= gap.to.at || at.at + segment_bytes > gap_find_common_end(view).at ||
        strcmp(wal_file_name_segment(&view->pg, at).text, name) != 0)
        return;
    if (held->to.at == 0 || at.at < held->from.at)
        held->from = at;
    held->to = lsn_max(held->to, (struct lsn){ at.at + segment_bytes });
}

/* This node was the primary, has not archived all of its complete segments, and has not heard of a successor's mark. */
static bool gap_awaits_mark(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    const struct archive_status *archive = &pg->wal.archive;
    /* A successor that does not archive sends no mark. */
    bool comes = !view->primary || view->primary->wal.archives || pg->timeline.no == archive->mark.timeline.no;

    return archive->own && comes && archive->mark.wal.at + pg->wal.room.segment_bytes <= pg->end.at;
}

bool gap_keeps_wal(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    const struct wal_range gap = gap_find(view);

    /* A primary removes no segment that it has handed to its archiver. */
    if (pg->state == PG_PRIMARY && !archive_is_unclaimed(pg))
        return false;
    if (pg->state == PG_STANDBY && gap_awaits_mark(view))
        return true;
    return gap.to.at != 0 && (pg->wal.archive.held.to.at != 0 || !gap_is_searched(view) || gap_awaits_replay(view));
}

static uint64_t gap_smaller(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

struct wal_range gap_find_surplus(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    const struct wal_status *wal = &pg->wal;
    const struct wal_range none = { 0 };

    if (pg->state != PG_STANDBY || !wal->known || wal->unlisted > 0 || wal->archive.own ||
        wal->archive.mark.gap_to.at == 0 || !gap_keeps_wal(view))
        return none;
    /* pg_receivewal reads a little beyond the last segment that it fetches. */
    const struct lsn from = { wal->archive.mark.gap_to.at + wal->room.segment_bytes };
    const uint64_t held_bytes = from.at - gap_smaller(wal->room.oldest.at, from.at);
    uint64_t keep_bytes = wal_limit(&wal->room) - gap_smaller(held_bytes, wal_limit(&wal->room));
    if (wal->keep_bytes >= 0)
        keep_bytes = gap_smaller(keep_bytes, (uint64_t)wal->keep_bytes);
    struct lsn to = { pg->end.at - gap_smaller(keep_bytes, pg->end.at) };
    to.at = gap_smaller(to.at, gap_smaller(wal->room.redo.at, wal->archive.mark.wal.at));
    for (const struct slot_status *slot = wal->slots; slot < wal->slots + wal->slot_count; slot++)
        if ((slot->kind == SLOT_PHYSICAL || slot->kind == SLOT_LOGICAL) && !slot->lost && slot->from.at != 0)
            to.at = gap_smaller(to.at, slot->from.at);
    to = wal_segment_of(&wal->room, to);
    return to.at > lsn_max(from, wal->room.whole_from).at ? (struct wal_range){ from, to } : none;
}

bool gap_is_held_by(const struct node_view *view, const struct report *report)
{
    const struct wal_range gap = gap_find(view);

    return report && report->node_id != view->node_id && report->wal.held.from.at < gap.to.at &&
           report->wal.held.to.at > gap.from.at;
}

const struct member *gap_find_holder(const struct cluster *cluster, const struct node_view *view)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].kind == NODE_DATA && gap_is_held_by(view, view->reports[i]))
            return &cluster->members[i];
    return NULL;
}
