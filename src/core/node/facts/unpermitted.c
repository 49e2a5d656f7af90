/* unpermitted.c - finds a server that is or was a primary without an election (G3.9, G11.1). */
#include "core/node/facts/unpermitted.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"

/*
 * The server has ended as a primary while no daemon ran, and no stamp shows whether its timeline is the winner's (R36).
 * A copy of a primary looks alike, but has not run yet, or has got its identity from this daemon.
 */
static bool ended_as_twin(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct pg_status *pg = &view->pg;
    const struct known_timeline *given = cluster_known_timeline(turn->cluster, pg->timeline);

    if (pg->state != PG_STOPPED || !pg->was_primary || pg->unstarted_copy || pg->history.count == 0)
        return false;
    bool unstamped =
        given ? given->parent.no != 0 && (given->stamp == 0 || pg->history.rows[pg->history.count - 1].stamp == 0)
              : node_timeline_unknown(turn->cluster, pg); /* the next election may give it out */
    return unstamped && view->acting == ACT_NONE && view->directory.no != 0 && view->directory_at == 0 &&
           directory_is(view->directory, turn->self->directory);
}

bool unpermitted_primary(const struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;
    /* Numbers that the log has forgotten count as given out. But no server is elected while it has an upstream. */
    bool was_standby =
        pg->conf_present && pg->conf.upstream != 0 && !cluster_known_timeline(turn->cluster, pg->timeline);

    if (pg->signal_replaced && !high_water_of(turn->view).strayed && turn->view->directory.no != 0 &&
        !directory_is_unpermitted(turn->view->directory) && turn->cluster->primary.node_id != turn->view->node_id)
        return true;
    return (pg->state == PG_PRIMARY || ended_as_twin(turn)) && pg->timeline.no != 0 &&
           !cluster_is_primary(turn->cluster, turn->view->node_id) &&
           !cluster_adopts_wal_of(turn->cluster, turn->view->node_id) &&
           (was_standby || !cluster_gave_to(turn->cluster, turn->view->node_id, pg->timeline));
}

bool follower_was_promoted(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct pg_status *pg = &view->pg;
    const struct known_timeline *given = cluster_known_timeline(turn->cluster, pg->timeline);
    const bool own = given && given->node_id == view->node_id;

    /* A primary that was replaced before the demotion may learn of both at once, for example after a thaw. */
    if (pg->state == PG_PRIMARY)
        return !node_acts(view, ACT_REWIND) && !(own && pg->timeline.no < turn->cluster->primary.timeline.no);
    /* A copy of a primary looks alike, but has not run yet, or has got its identity from this daemon. */
    if (view->acting != ACT_NONE || view->directory.no == 0 || view->directory_at != 0 ||
        !directory_is(view->directory, turn->self->directory))
        return false;
    return pg->signal_replaced || (pg->state == PG_STOPPED && pg->was_primary && !pg->unstarted_copy && !own);
}
