/* bridge.c - whether the timelines that an election skips may get a bridge for pg_receivewal (G8.4). */
#include "core/node/facts/bridge.h"

#include "core/log/generation.h"

/* Returns whether the winner got this number at its present position, as before a RESERVE. It has no WAL of it then. */
static bool elected_has_not_used(const struct primary *primary, const struct known_timeline *known)
{
    return known->node_id == primary->node_id && known->parent.no == primary->from_timeline.no &&
           known->begin.at == 0 && lsn_cmp(known->floor, primary->position) == 0;
}

/*
 * Returns a position up to which all skipped timelines have the winner's WAL: the lowest election since their common
 * ancestor. Before format 5 the log lacks these positions, and the node knows only those on its own timeline.
 * Returns UINT64_MAX if there was no other election.
 */
static struct lsn elected_find_common_end(const struct node_view *view, const struct cluster *cluster)
{
    const uint32_t from = cluster->primary.from_timeline.no;
    struct lsn end = view->rival.timeline.no == from ? view->rival.lsn : (struct lsn){ UINT64_MAX };
    uint32_t ancestor = from;

    for (uint32_t i = cluster->known_timeline_count; i-- > 0;) {
        const struct known_timeline *known = &cluster->known_timelines[i];
        if (known->timeline.no <= ancestor || known->parent.no == 0)
            break;
        if (elected_has_not_used(&cluster->primary, known))
            continue;
        if (known->parent.no < ancestor)
            ancestor = known->parent.no;
        if ((known->floor.at != 0 || ancestor != from) && lsn_cmp(known->floor, end) < 0)
            end = known->floor;
    }
    return end;
}

struct lsn elected_find_bridge_limit(const struct node_view *view, const struct cluster *cluster)
{
    const struct wal_room *room = &view->pg.wal.room;
    const struct lsn end = elected_find_common_end(view, cluster);

    if (generation_begins(cluster))
        return (struct lsn){ 0 };
    if (room->segment_bytes == 0 || end.at == UINT64_MAX)
        return (struct lsn){ UINT64_MAX };
    return (struct lsn){ wal_segment_of(room, end).at + room->segment_bytes };
}
