/* continuity.c - judges what a blind spot in the WAL means. See state/continuity.h. */
#include "core/node/facts/continuity.h"

#include "core/node/facts/high_water.h"
#include "core/node/facts/others_wal.h"

bool continuity_is_of_primary(const struct node_view *view, const struct cluster *cluster)
{
    return cluster->primary.node_id == view->node_id && cluster->primary.phase == PRIMARY_ACTIVE;
}

bool continuity_is_synchronous(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        if (cluster->requirements[i].k == 0)
            return false;
    return true;
}

bool continuity_hides(const struct node_view *view, struct wal_record record)
{
    const struct continuity known = high_water_of(view).continuity;

    return known.blind.no == record.timeline.no && record.end.at > known.unproved.at && record.end.at < view->pg.end.at;
}

/* A copy that has never confirmed a commit, such as a new clone, cannot be the only one that has it. */
bool continuity_doubts(const struct node_view *view, const struct cluster *cluster)
{
    const struct report *primary = view->primary;
    const struct lsn end = view->comparison.last.end;

    return primary && primary->comparison.unproved.at != 0 && end.at > primary->comparison.unproved.at &&
           wal_report_lacks(primary, end) && !high_water_differs(view) && !continuity_is_suspect(view) &&
           (high_water_of(view).confirmed.lsn.at != 0 || cluster->policy.durability == DURABILITY_ASYNC);
}
