/* staleness.c - see core/node/state/staleness.h. */
#include "core/assess/assess.h"
#include "core/assess/lag_limit.h"
#include "core/node/facts/source_watch.h"
#include "core/node/observe/observe.h"

#define SECOND_US INT64_C(1000000)
#define FIRST_MARK_US (5 * SECOND_US) /* a new daemon does not know for how long its server has been behind */
#define FAR_BYTES (32U << 10)         /* the test commits of an idle primary need minutes for so much WAL */

/* A voter that renews the primary's lease knows its position, also for a standby that cannot reach the primary. */
static struct lsn staleness_ask_voters(const struct node_view *view, const struct cluster *cluster)
{
    struct lsn end = { 0 };

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *voter = view->reports[i];
        if (voter && token_is(voter->reported_lsn.token, cluster->token) && voter->reported_lsn.lsn.at != LAG_BLIND &&
            voter->primary_seen_us >= 0 && voter->primary_seen_us <= assess_current_us(cluster))
            end = lsn_max(end, voter->reported_lsn.lsn);
    }
    return end;
}

/* Returns the position of a primary that serves now; 0: none is known to. */
static struct lsn staleness_find_end(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct lsn unknown = { 0 };

    if (cluster_follows(cluster)) {
        const struct source_look *look = source_recent_look(view, cluster, now_us);
        const bool is_recent = now_us - view->source.contact.at_us < STALE_AFTER_S * SECOND_US;
        return look && look->primary && is_recent ? view->source.contact.end.lsn : unknown;
    }
    if (cluster_fenced(cluster) || cluster->primary.phase != PRIMARY_ACTIVE)
        return unknown;
    if (!view->primary)
        return staleness_ask_voters(view, cluster);
    return view->primary->pg_state == PG_PRIMARY && !view->primary->closed ? view->primary->end : unknown;
}

/* WAL of an abandoned timeline counts for nothing, however far it goes. */
static uint64_t staleness_find_reached(const struct node_view *view, const struct cluster *cluster)
{
    const struct pg_status *pg = &view->pg;

    if (cluster_follows(cluster) ? view->source.contradicts : token_is(view->diverged_under, cluster->token))
        return 0;
    return view->staleness.missed ? pg->replayed.at : lsn_max(pg->end, pg->replayed).at;
}

void staleness_observe(struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    struct staleness *memory = &view->staleness;
    const struct member *self = cluster_member(cluster, view->node_id);
    const int64_t due_us = now_us + STALE_AFTER_S * SECOND_US;

    if (!self || self->replication.apply_delay_ms != 0 || view->pg.state == PG_PRIMARY) {
        *memory = (struct staleness){ .due_us = due_us };
        return;
    }
    const struct lsn end = staleness_find_end(view, cluster, now_us);
    const bool given_up =
        view->primary && problems_name_node(&view->primary->problems, PROBLEM_REPLAY_HELD_COMMITS, view->node_id);
    memory->stale = memory->given_up = false;
    if (end.at == 0 || view->pg.state != PG_STANDBY) {
        /* The time without a primary does not count against the standby. */
        if (end.at == 0 && memory->due_us != 0 && !memory->missed)
            memory->due_us = due_us;
        return;
    }
    const uint64_t reached = staleness_find_reached(view, cluster);
    if (memory->due_us == 0)
        *memory = (struct staleness){ .mark = end, .due_us = now_us + FIRST_MARK_US };
    if (memory->mark.at > end.at) /* it was a position of an earlier primary */
        memory->mark = end;
    const bool late = now_us >= memory->due_us;
    if (reached >= memory->mark.at)
        *memory = (struct staleness){ .mark = end, .due_us = due_us, .missed = memory->missed && late };
    else if (late && end.at - reached > FAR_BYTES)
        memory->missed = true;
    memory->stale = memory->missed;
    memory->given_up = given_up;
}
