/*
 * volumes.c - notes data that is incomplete, or is not what the identity in memory describes (G7.13, G7.14).
 *
 * A data directory that lacks a volume counts as absent. So it is neither started, reported nor elected.
 */
#include "core/node/facts/facts.h"
#include "core/node/observe/observe.h"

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
