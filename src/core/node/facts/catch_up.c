/* catch_up.c - whether a standby may get missing WAL from another one. See state/catch_up.h. */
#include "core/node/facts/catch_up.h"

bool catch_up_may_use(const struct cluster *cluster, const struct node_view *view, const struct member *member)
{
    const struct report *report = view->reports[member - cluster->members];

    return member->kind == NODE_DATA && member->node_id != view->node_id && !member->being_removed &&
           !member->written_off && !reinit_clones(&member->reinit) && report &&
           token_is(report->token, cluster->token) && directory_is(report->directory, member->directory) &&
           report->pg_state == PG_STANDBY && report->following && report->upstream != view->node_id &&
           report->receiver_streaming && report->timeline.no == cluster->primary.timeline.no;
}

const struct member *catch_up_source(const struct cluster *cluster, const struct node_view *view)
{
    const struct member *source = cluster_member(cluster, view->catch_up.source);

    return source && token_is(view->catch_up.token, cluster->token) && catch_up_may_use(cluster, view, source) ? source
                                                                                                               : NULL;
}
