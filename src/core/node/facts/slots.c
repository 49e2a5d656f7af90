/* slots.c - see slots.h. */
#include "core/node/facts/slots.h"

bool slots_are_known(const struct pg_status *pg)
{
    return pg->wal.known && !pg->from_files && (pg->state == PG_PRIMARY || pg->state == PG_STANDBY);
}

const struct member *slots_find_member(const struct cluster *cluster, const char *name)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].kind == NODE_DATA && strcmp(member_slot(&cluster->members[i]).text, name) == 0)
            return &cluster->members[i];
    }
    return NULL;
}

/* The primary knows what the others have, except for cascaded standbys. It keeps WAL for these too: they may return. */
struct lsn slots_released_by(const struct cluster *cluster, const struct node_view *view, const struct member *member)
{
    const struct report *primary = view->primary;
    struct lsn cascaded = view->cascaded[member - cluster->members];

    if (cascaded.at != 0)
        return cascaded;
    if (member->node_id == view->node_id || (primary && primary->node_id == member->node_id))
        return (struct lsn){ UINT64_MAX };
    for (uint32_t i = 0; primary && i < primary->walsender_count; i++)
        if (primary->walsenders[i].node_id == member->node_id && primary->walsenders[i].streaming)
            return primary->walsenders[i].flushed;
    return (struct lsn){ 0 };
}

uint64_t node_slots(const struct cluster *cluster, int32_t node_id)
{
    uint64_t mix = 14695981039346656037u;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].kind == NODE_DATA && cluster->members[i].node_id != node_id)
            mix = ((mix ^ (uint64_t)cluster->members[i].node_id) * 1099511628211u ^ cluster->members[i].slot_no) *
                  1099511628211u;
    return (mix ^ cluster->removed_count) * 1099511628211u;
}
