/*
 * outsider.c - stops a server that can have no role: its member is removed, its data is another system's, or a volume
 * is missing (G7.4, G7.7, G7.13).
 */
#include "core/node/facts/facts.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/steps.h"

#define REMOVED_STOP_US INT64_C(10000000) /* for a fast shutdown */

void node_stop_other_system(struct node_turn *turn)
{
    turn->plan->trouble = turn->cluster->primary.node_id == turn->view->node_id ? TROUBLE_STOPPED : TROUBLE_NONE;
    if (turn->view->pg.state != PG_STANDBY) {
        node_kill(turn, WHY_OTHER_SYSTEM);
        return;
    }
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 10000000;
    node_because(turn, WHY_OTHER_SYSTEM, "its server is being stopped");
}

void node_removed(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    node_because(turn, WHY_REMOVED, NULL);
    if (node_may_write(view)) {
        node_kill(turn, WHY_REMOVED);
        return;
    }
    turn->plan->guard = view->kind == NODE_DATA ? WISH_STANDBY : WISH_LEAVE;
    bool mute = view->pg.from_files && view->pg.problem[0]; /* only its files can tell where its WAL ends */
    if (view->stays && view->pg.state == PG_STANDBY && !mute)
        node_because(turn, WHY_STAYS, NULL);
    else if (node_pg_runs(&view->pg))
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = REMOVED_STOP_US;
    else if (view->left_behind && view->pg.state == PG_STOPPED && !view->pg.needs_wal &&
             !node_read_stopped(turn, WHY_REMOVED))
        node_because(turn, WHY_REMOVED, NULL);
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
