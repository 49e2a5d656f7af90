/* unguarded.c - the daemon stops a primary that no guard would stop (G1.6). See unguarded.h. */
#include "core/node/gate/unguarded.h"

#include "core/node/facts/facts.h"
#include "core/node/gate/gate.h"
#include "core/node/steps/steps.h"

/* An earlier daemon may have ordered the promotion of this standby. Before HELLO, the log may not show the election. */
static bool may_be_promoted(const struct node_turn *turn)
{
    const struct primary *primary = &turn->cluster->primary;
    const struct node_view *view = turn->view;

    return view->pg.state == PG_STANDBY &&
           (!view->hello || (primary->node_id == view->node_id && primary->phase == PRIMARY_ELECTED));
}

void node_in_place_of_guard(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->kind == NODE_WITNESS || view->guard_alive || view->guard_mode != WISH_PRIMARY ||
        !(node_may_write(view) || may_be_promoted(turn)))
        return;
    if (turn->now_us >= view->guard_kill_at_us)
        node_kill(turn, WHY_PRIMARY_NO_GUARD);
    else if (view->guard_kill_at_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = view->guard_kill_at_us;
}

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
    bool paused = logged->pause != PAUSE_OFF && (view->pause_noted || !cluster_has_pause_notes(logged));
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
