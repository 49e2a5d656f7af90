/*
 * module.c - lease and guard of a primary whose server has the fence module (G1.11, G1.12).
 *
 * The module keeps the server silent from the guard's deadline on. So the stop can wait for a grace, and a lease that
 * comes late costs clients a wait. That in turn lets the lease be short. Both rest on the word of the running server.
 */
#include "core/node/node.h"

#define MS INT64_C(1000)
#define KILL_TIMES 4 /* in a short lease, at least: the module closes one or two of them before its end */

int64_t node_module_grace_us(const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;

    return pg->state == PG_PRIMARY && pg->module.state == MODULE_ON && !view->lease.refused ? pg->module.grace_ms * MS
                                                                                            : 0;
}

bool node_order_grace(const struct node_view *view, struct node_plan *plan)
{
    /* node_kill() names the present moment, which is no end of a lease. */
    bool by_lease = plan->guard == WISH_PRIMARY && plan->guard_kill_at_us == lease_kill_at_us(&view->lease) &&
                    plan->action.kind != ACT_KILL && !node_acts(view, ACT_KILL);

    plan->guard_grace_us = by_lease ? node_module_grace_us(view) : 0;
    return plan->guard == WISH_PRIMARY && view->guard_alive && plan->guard_grace_us != view->guard_grace_us;
}

bool node_module_is_closed(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (node_module_grace_us(view) == 0 || turn->cluster->pause == PAUSE_ON || view->guard_mode == WISH_PAUSED)
        return false;
    return !node_lease_valid(turn) ? !node_guard_armed(turn) : turn->now_us >= lease_kill_at_us(&view->lease);
}

/*
 * A short lease only hastens a failover, and a single voter has none. A primary that has missed a renewal asks for the
 * usual length, which far or slow voters can still grant. The grace must leave time for that.
 */
void node_module_shorten_lease(struct node_turn *turn)
{
    const struct policy *policy = &turn->cluster->policy;
    uint32_t least_ms = KILL_TIMES * policy->guard_kill_time_ms;
    uint32_t short_ms = policy->failure_timeout_ms > least_ms ? policy->failure_timeout_ms : least_ms;

    if (node_module_grace_us(turn->view) >= short_ms * MS && node_lease_valid(turn) && !node_module_is_closed(turn) &&
        cluster_voters(turn->cluster) > 1 && short_ms < policy->lease_ttl_ms)
        turn->plan->lease_us = short_ms * MS;
}
