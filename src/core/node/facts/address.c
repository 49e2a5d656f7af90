/*
 * address.c - see address.h.
 *
 * The address stays while the primary stops for a switchover, so that its clients get the server's last words. It comes
 * only after the promotion, so that no client meets a standby.
 */
#include "core/node/facts/address.h"

int64_t node_address_until_us(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    bool stops = view->pg.state == PG_STARTING && view->pg.stopping && cluster->primary.phase == PRIMARY_ACTIVE;

    if (view->pg.state != PG_PRIMARY && view->pg.state != PG_UNKNOWN && !stops)
        return ADDRESS_NOT;
    if (view->pg.state == PG_UNKNOWN || !view->hello)
        return ADDRESS_AS_BEFORE;
    if (!cluster_is_primary(cluster, view->node_id))
        return ADDRESS_NOT;
    if (cluster->pause == PAUSE_ON)
        return ADDRESS_WITHOUT_END;
    if (lease_valid(&view->lease, cluster, now_us))
        return view->lease.end_us;
    /* The lease of the daemon before this one counts until this one has its own. */
    if (view->guard_mode == WISH_PAUSED)
        return ADDRESS_AS_BEFORE;
    return view->guard_mode == WISH_PRIMARY && view->lease.end_us == 0 ? view->guard_kill_at_us : ADDRESS_NOT;
}
