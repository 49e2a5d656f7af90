/* trail.c - when a node saves the end of the cluster's trail as its mark. See core/log/trail.h. */
#include "core/node/facts/trail.h"

#include "core/node/facts/facts.h"

bool node_moves_mark(const struct cluster *cluster, const struct node_view *view)
{
    const struct trail_mark end = trail_end(cluster);

    if (view->kind != NODE_DATA || !view->hello ||
        (end.count == view->trail.count && end.stamp == view->trail.stamp && end.epoch == view->trail.epoch))
        return false;
    /* A standby that streams has nothing that the primary lacks. */
    return trail_judge(cluster, &view->trail) == TRAIL_PASSED ||
           (view->pg.state == PG_STANDBY && view->pg.receiver_streaming && node_follows(cluster, &view->pg));
}
