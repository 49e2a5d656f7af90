/* gap.c - lets the primary fetch the segments that the archive lacks. See facts/gap.h. */
#include "core/node/facts/gap.h"
#include "core/node/care/care.h"
#include "core/node/facts/slots.h"
#include "core/wal/archive.h"
#include "core/wal/wal_limit.h"

#define BATCH_SEGMENTS 16 /* that one action fetches at most */
#define SPARE_SEGMENTS 4  /* with less free space, the primary fetches nothing */

/* How much may be fetched now. If the disk is nearly full, one segment follows when the last one is archived. */
static uint64_t gap_find_room(const struct wal_status *wal)
{
    const struct wal_room *room = &wal->room;

    if (room->free_bytes >= wal_limit_reserve(room) + BATCH_SEGMENTS * room->segment_bytes)
        return BATCH_SEGMENTS * room->segment_bytes;
    bool fits = room->free_bytes >= SPARE_SEGMENTS * room->segment_bytes;
    return fits && wal->archive.mark.wal.at >= wal->archive.mark.gap_to.at ? room->segment_bytes : 0;
}

bool gap_plan_fetch(const struct cluster *cluster, const struct node_view *view, int64_t now_us, struct slot_plan *plan)
{
    const struct pg_status *pg = &view->pg;
    const struct wal_range gap = gap_find(view);
    const uint64_t bytes = gap_find_room(&pg->wal);

    if (!archive_is_damaged(pg) || archive_is_unclaimed(pg) || bytes == 0)
        return false;
    for (uint32_t tried = 0; tried < cluster->member_count; tried++) {
        /* The members take turns, so that one that cannot send its WAL does not block the others. */
        const uint64_t i = ((uint64_t)(now_us / SLOTS_EVERY_US) + tried) % cluster->member_count;
        const struct report *report = view->reports[i];
        if (cluster->members[i].kind != NODE_DATA || !gap_is_held_by(view, report) || report->pg_state != PG_STANDBY ||
            directory_is_unpermitted(report->directory) ||
            !cluster_owns_wal(cluster, &report->history, report->timeline))
            continue;
        /* The gap is a single range, so it can shrink only at its ends. */
        const struct wal_range held = report->wal.held;
        if (held.from.at > gap.from.at && held.to.at < gap.to.at)
            continue;
        plan->fetch_from.at = held.from.at <= gap.from.at ? gap.from.at : gap.to.at - pg->wal.room.segment_bytes;
        plan->fetch_to = held.to.at < gap.to.at ? held.to : gap.to;
        if (plan->fetch_to.at > plan->fetch_from.at + bytes)
            plan->fetch_to.at = plan->fetch_from.at + bytes;
        plan->fetch_node = report->node_id;
        return true;
    }
    return false;
}
