/*
 * volumes.c - data that is incomplete, or is not what the identity in memory describes (proof.md, G7.13 and G7.14).
 *
 * A data directory that lacks a volume counts as absent. So it is neither started, reported nor elected.
 */
#include "core/node/node.h"

void node_observe_volumes(struct node_view *view, const struct cluster *cluster)
{
    struct pg_status *pg = &view->pg;
    bool reworked = node_acts(view, ACT_REWIND) || node_acts(view, ACT_CLONE);

    if (pg->state != PG_STOPPED)
        return;
    if (pg->identity_read && !reworked && !view->mark_unsaved && !node_other_system(cluster, pg))
        view->directory = pg->identity;
    if (pg->volumes != VOLUMES_COMPLETE)
        pg->state = PG_ABSENT;
}

/* The shutdown is immediate, because a checkpoint would declare pages durable that the volume has not received. */
bool node_stops_without_volume(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->pg.volumes == VOLUMES_COMPLETE || !node_pg_runs(&view->pg))
        return false;
    if (cluster_is_primary(turn->cluster, view->node_id))
        turn->plan->trouble = TROUBLE_STOPPED;
    node_kill(turn, WHY_NO_VOLUME);
    return true;
}
