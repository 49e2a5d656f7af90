/* unguarded.c - see unguarded.h. */
#include "core/node/unguarded.h"

#include "core/node/node.h"

/*
 * A server without raftmgr's settings is not managed yet, and needs no lease. One that accepts no connections does not
 * show its role. On the primary's node it may open at any moment, or have sessions that write. The promotion of
 * an elected standby may be under way.
 */
static bool unguarded_may_write(const struct cluster *logged, const struct node_view *view)
{
    const struct pg_status *pg = &view->pg;
    bool may_open = pg->state == PG_STARTING || (pg->state == PG_STANDBY && logged->primary.phase == PRIMARY_ELECTED);

    return pg->conf_present && (pg->state == PG_PRIMARY || (pg->state == PG_ORPHANS && pg->was_primary) ||
                                (may_open && logged->primary.node_id == view->node_id));
}

/* After HELLO, primary.c stops a primary that gets no lease. It does not see one that hangs or still recovers. */
static bool unguarded_is_overlooked(const struct cluster *logged, const struct node_view *view,
                                    const struct node_plan *plan)
{
    return view->pg.state == PG_STARTING && logged->primary.phase == PRIMARY_ACTIVE && plan->lease &&
           plan->guard == WISH_LEAVE && view->lease.end_us == 0;
}

void unguarded_decide(const struct cluster *logged, const struct node_view *view, int64_t started_us, int64_t now_us,
                      struct node_plan *plan)
{
    struct node_turn turn = { .cluster = logged, .view = view, .now_us = now_us, .plan = plan };
    bool guarded = view->guard_mode == WISH_PRIMARY || view->guard_mode == WISH_PAUSED;
    bool paused = logged->pause != PAUSE_OFF && (view->pause_noted || logged->format < 3); /* older daemons left none */
    bool needs_lease = logged->cluster_id != 0 && !paused;

    if (view->hello && !unguarded_is_overlooked(logged, view, plan))
        return;
    if (view->removed || guarded || !needs_lease || !unguarded_may_write(logged, view))
        return;
    int64_t stop_at_us = started_us + ((int64_t)logged->policy.lease_ttl_ms - logged->policy.guard_kill_time_ms) * 1000;
    if (now_us >= stop_at_us) {
        node_kill(&turn, WHY_PRIMARY_NO_LEASE);
        node_pace_action(&turn);
    } else if (stop_at_us < plan->wake_at_us) {
        plan->wake_at_us = stop_at_us;
    }
}

bool unguarded_wants_note(const struct node_view *view, const struct node_plan *plan)
{
    return plan->guard == WISH_PAUSED || (view->pause_noted && plan->guard != WISH_PRIMARY);
}
