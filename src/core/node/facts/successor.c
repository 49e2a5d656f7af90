/* successor.c - whether a failover would find a successor, as far as the primary can tell. */
#include "core/node/facts/successor.h"

#include "core/assess/assess.h"

bool service_has_successor(const struct node_view *view, const struct cluster *cluster)
{
    const struct requirement *requirement = cluster_requirement(cluster);

    if (cluster->pause != PAUSE_OFF || (!cluster_is_async(cluster) && (!requirement || requirement->k == 0)))
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        if (report && report->pg_state == PG_STANDBY && report->following &&
            assess_may_be_elected(&cluster->members[i], report) == VERDICT_READY)
            return true;
    }
    return false;
}
