/*
 * permission.c - whether this node has the lease and the guard without which its server may not write (G1.6, G1.7,
 * G1.11).
 */
#include "core/node/facts/permission.h"

#define MS INT64_C(1000)

bool node_lease_valid(const struct node_turn *turn)
{
    if (turn->cluster->pause == PAUSE_ON && cluster_is_primary(turn->cluster, turn->view->node_id))
        return true;
    return lease_valid(&turn->view->lease, turn->cluster, turn->now_us);
}

bool node_guard_armed(const struct node_turn *turn)
{
    /* A pause is a lease without end; its guard stands by. */
    if (turn->cluster->pause == PAUSE_ON)
        return turn->view->guard_alive && turn->view->guard_mode == WISH_PAUSED;
    return turn->view->guard_alive && turn->view->guard_mode == WISH_PRIMARY &&
           turn->view->guard_kill_at_us > turn->now_us;
}

int64_t node_module_grace_us(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;

    return pg->state == PG_PRIMARY && pg->module.state == MODULE_ON && !view->lease.refused ? pg->module.grace_ms * MS
                                                                                            : 0;
}

bool node_module_is_closed(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (node_module_grace_us(view) == 0 || turn->cluster->pause == PAUSE_ON || view->guard_mode == WISH_PAUSED)
        return false;
    return !node_lease_valid(turn) ? !node_guard_armed(turn) : turn->now_us >= lease_kill_at_us(&view->lease);
}

bool node_guard_is_due(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return view->guard_mode == WISH_PRIMARY && now_us >= view->guard_kill_at_us + view->guard_grace_us -
                                                             (int64_t)cluster->policy.guard_kill_time_ms * 1000 / 2;
}

bool node_keeps_lease(const struct cluster *cluster, const struct node_view *view, const struct node_plan *plan,
                      int64_t now_us)
{
    bool leased = lease_valid(&view->lease, cluster, now_us) || (view->guard_grace_us > 0 && !view->lease.refused);

    return plan->lease && cluster_is_primary(cluster, view->node_id) && leased && view->guard_alive &&
           view->guard_mode == WISH_PRIMARY && view->guard_kill_at_us + view->guard_grace_us > now_us;
}

bool node_lease_missed(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    int64_t module_us = node_module_grace_us(view);
    int64_t grace_us = (int64_t)turn->cluster->policy.lease_ttl_ms * 1000 / 2 + module_us;

    if (node_lease_valid(turn))
        return false;
    if (view->lease.end_us != 0 || view->lease.refused)
        return module_us == 0 || turn->now_us >= view->lease.end_us + module_us;
    /*
     * After a restart of the daemon, the guard keeps the deadline on its page until the first lease renewal is granted.
     */
    if (node_guard_armed(turn))
        return false;
    return view->primary_since_us != 0 && turn->now_us - view->primary_since_us > grace_us;
}

bool leave_holds_lease(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return view->hello && cluster_is_primary(cluster, view->node_id) && cluster->primary.phase == PRIMARY_ACTIVE &&
           cluster->operation.kind == OPERATION_NONE && cluster->pause == PAUSE_OFF &&
           lease_valid(&view->lease, cluster, now_us) && view->guard_alive && view->guard_mode == WISH_PRIMARY &&
           view->guard_kill_at_us > now_us;
}
