/* tail.c - whether the elected node asks the old primary for its tail, and how long it waits (core/wal/tail.h). */
#include "core/node/facts/tail.h"

#include "core/log/generation.h"

#define PATIENCE_MAX_US INT64_C(2000000)

/* After an upgrade or a restore, the WAL that follows is what the change has left behind. */
static bool tail_is_given_up(const struct cluster *cluster, const struct member *old)
{
    return generation_begins(cluster) || token_is(cluster->change.token, cluster->token) ||
           part_is_behind(&old->part) || old->part.work == PART_UNDO || old->written_off;
}

/*
 * Its daemon has applied this failover's FENCE, so its host was alive a moment ago. It has the data directory that was
 * the primary, and the cluster's own WAL on the timeline where this node's ends.
 */
static bool tail_continues_wal(const struct node_turn *turn, const struct member *old, const struct report *report)
{
    const struct cluster *cluster = turn->cluster;

    return token_is(report->token, cluster->token) && report->pg_state != PG_ABSENT && !report->comparison.foreign &&
           directory_is(report->directory, old->directory) && report->system_identifier == cluster->system_identifier &&
           report->timeline.no == turn->view->pg.timeline.no &&
           cluster_owns_wal(cluster, &report->history, report->timeline);
}

struct tail_wish node_find_tail(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct pg_status *pg = &turn->view->pg;
    const struct member *old = cluster_member(cluster, cluster->operation.from);
    const struct report *report = old ? turn->view->reports[old - cluster->members] : NULL;
    int64_t patience_us = (int64_t)cluster->policy.failure_timeout_ms * 1000;

    if (cluster->operation.kind != OPERATION_FAILOVER || !report || old == turn->self ||
        tail_is_given_up(cluster, old) || !tail_continues_wal(turn, old, report))
        return (struct tail_wish){ 0 };
    if (token_is(report->fence.token, cluster->token) && report->fence.data && lsn_cmp(report->fence.end, pg->end) <= 0)
        return (struct tail_wish){ 0 };
    if (patience_us > PATIENCE_MAX_US || cluster_is_async(cluster))
        patience_us = PATIENCE_MAX_US;
    /* Where commits wait for a standby, the tail has none that was acknowledged. It only saves a rewind. */
    if (!cluster_is_async(cluster))
        patience_us /= 2;
    return (struct tail_wish){ old->node_id, pg->timeline, pg->end, patience_us };
}

struct tail_offer node_offer_tail(const struct cluster *cluster, const struct node_view *view, const struct report *to)
{
    bool replaced = cluster->operation.kind == OPERATION_FAILOVER && cluster->operation.from == view->node_id;
    /* A process that still runs could write more WAL after the offer. */
    bool stopped = token_is(view->fence.token, cluster->token) && view->fence.stopped && view->pg.state == PG_STOPPED;

    if (!replaced || !stopped || !to || to->node_id == view->node_id || !token_is(to->fence.token, cluster->token) ||
        !to->fence.data || to->system_identifier != view->pg.system_identifier)
        return (struct tail_offer){ 0 };
    if (!cluster_fenced(cluster) && cluster->primary.node_id != to->node_id)
        return (struct tail_offer){ 0 };
    return (struct tail_offer){ cluster->token, to->fence.timeline, to->fence.end };
}
