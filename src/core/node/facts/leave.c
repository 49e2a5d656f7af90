/* leave.c - whether a daemon that ends should wait for its long lease. See state/leave.h. */
#include "core/node/facts/leave.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/permission.h"
#include "core/node/facts/stall.h"

#define MS INT64_C(1000)

bool leave_is_worth_it(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct pg_status *pg = &view->pg;

    return leave_holds_lease(view, cluster, now_us) && pg->state == PG_PRIMARY && !pg->stopping &&
           !stall_is_overdue(view, cluster, now_us) && !pg->write_failed && !view->host_stops &&
           !node_acts(view, ACT_STOP) && !node_acts(view, ACT_KILL);
}

bool leave_is_over(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct leave *leave = &view->leave;

    if (leave->lease_ms == 0 || now_us >= leave->until_us || !leave_is_worth_it(view, cluster, now_us))
        return true;
    return view->lease.held_length_us >= leave->lease_ms * MS &&
           view->guard_kill_at_us == lease_kill_at_us(&view->lease);
}

int64_t leave_reported_length_us(const struct node_view *view)
{
    int64_t wanted_us = view->leave.lease_ms * MS;

    return wanted_us > view->lease.held_length_us ? wanted_us : view->lease.held_length_us;
}
