/* trail.c - a data node gives up no WAL for a log that an untrusted witness may have split. See core/log/trail.h. */
#include "core/node/node.h"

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

bool node_keeps_data(struct node_turn *turn)
{
    if (turn->view->pg.state == PG_ABSENT || reinit_clones(&turn->self->reinit))
        return false;
    if (node_keeps_commits(turn) || node_refuses_copy(turn, ACT_REWIND))
        return true;
    if (trail_judge(turn->cluster, &turn->view->trail) == TRAIL_PASSED)
        return false;
    node_because_of(turn, WHY_STANDBY_DIVERGED, PROBLEM_STANDBY_KEEPS_DATA,
                    "it may have acknowledged commits that the primary lacks, and only an untrusted witness says "
                    "otherwise: copy what you need from it, then " RUN_REINIT);
    return true;
}
