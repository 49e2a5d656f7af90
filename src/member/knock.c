/* knock.c - asks the primary's PostgreSQL for a sign of life while its daemon is silent (core/leader/silence.h). */
#include "member/parts.h"

int64_t manager_knock(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    struct leader_view *lead = &manager->lead;

    /* An untrusted witness is not told where the servers are. */
    if (!manager->ports.knock || !manager->node.hello || !primary || !primary->conninfo[0])
        return INT64_MAX;
    int64_t at_us = silence_knock_at_us(&lead->silence, cluster, lead->peers, lead->node_id);
    if (now_us < at_us)
        return at_us;
    silence_observe_knock(&lead->silence, now_us);
    manager->ports.knock(manager->ports.ctx, primary->conninfo,
                         assess_current_us(cluster) + lead->silence.knock_trip_us);
    return INT64_MAX;
}

void manager_knocked(struct manager *manager, bool answered, int64_t now_us)
{
    silence_observe_answer(&manager->lead.silence, answered, now_us);
    if (answered)
        manager->reported_at_us = 0; /* the leader may not reach that server itself */
}
