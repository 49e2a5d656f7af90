/* writer.c - see writer.h. */
#include "core/assess/writer.h"

/* A majority of the voters has reported, after applying the fence, that all its grants have ended. */
static bool grants_over(const struct cluster *cluster, const struct assessment *members)
{
    uint32_t over = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = members->members[i].report;
        if (!cluster->members[i].voter || !report || !report->hello)
            continue;
        over += report->fence.grants_over && token_is(report->fence.token, cluster->token) &&
                token_is(report->token, cluster->token);
    }
    return over >= cluster_majority(cluster);
}

bool writer_has_stopped(const struct cluster *cluster, const struct assessment *members)
{
    const struct report *old = assessment_report(members, cluster->primary.node_id);

    if (old && old->fence.stopped && token_is(old->fence.token, cluster->token))
        return true;
    /*
     * The override for a host that is off counts only while its daemon does not report. A running daemon stops
     * PostgreSQL itself.
     */
    if (cluster->operation.overrides.host_off && !old)
        return true;
    /* A pause is a lease without end: only the old primary's own report or an operator's override ends it (R17). */
    return cluster->pause == PAUSE_OFF && grants_over(cluster, members);
}
