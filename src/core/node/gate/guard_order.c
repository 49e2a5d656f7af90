/* guard_order.c - completes the plan's order for the guard, after the lease has been renewed (G1.6, G1.11). */
#include "core/node/facts/facts.h"
#include "core/node/facts/permission.h"
#include "core/node/gate/gate.h"

bool node_order_guard(const struct cluster *cluster, const struct node_view *view, int64_t now_us,
                      struct node_plan *plan)
{
    /* A valid lease needs an armed guard at once, not only from the next turn on. */
    if (plan->guard == WISH_LEAVE && lease_valid(&view->lease, cluster, now_us)) {
        plan->guard = WISH_PRIMARY;
        plan->guard_kill_at_us = lease_kill_at_us(&view->lease);
    }
    if (plan->guard != WISH_PRIMARY)
        plan->guard_kill_at_us = 0;
    else if (!node_commits_may_wait(cluster, &view->pg))
        plan->guard_fast_us = lease_fast_time_us(&view->lease);
    if (plan->guard == WISH_LEAVE || !view->guard_alive)
        return false;
    if (plan->guard != view->guard_mode)
        return true;
    /* A deadline that has passed is not changed while PostgreSQL is being stopped. */
    bool passed = view->guard_kill_at_us <= now_us && plan->guard_kill_at_us <= now_us;
    bool other = plan->guard_kill_at_us != view->guard_kill_at_us || plan->guard_fast_us != view->guard_fast_us;
    return plan->guard == WISH_PRIMARY && other && !passed;
}

bool node_order_grace(const struct node_view *view, struct node_plan *plan)
{
    const int64_t kill_at_us = lease_kill_at_us(&view->lease);
    /* Accepts the deadline from before a renewal too, because the only voter renews its lease after its decision. */
    const bool renewed = plan->guard_by_lease && plan->guard_kill_at_us < kill_at_us;
    /* node_kill() names the present moment, which is no end of a lease. */
    bool by_lease = plan->guard == WISH_PRIMARY && (plan->guard_kill_at_us == kill_at_us || renewed) &&
                    plan->action.kind != ACT_KILL && !node_acts(view, ACT_KILL);

    plan->guard_grace_us = by_lease ? node_module_grace_us(view) : 0;
    return plan->guard == WISH_PRIMARY && view->guard_alive && plan->guard_grace_us != view->guard_grace_us;
}
