/* differences.c - see differences.h. */
#include "member/differences.h"

#include "member/parts.h"

/* Returns the recent report of the active primary, if that is another node. */
static const struct report *differences_find_judge(const struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);

    if (!primary || primary->node_id == manager->node.node_id || !cluster_is_at_rest(cluster) ||
        cluster_follows(cluster))
        return NULL;
    const struct report *report = manager_recent_report(manager, primary, now_us);
    return report && token_is(report->token, cluster->token) ? report : NULL;
}

bool manager_compare(struct manager *manager, struct collations *collations, struct shortfalls *shortfalls,
                     int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct report *reports[MEMBERS_MAX];
    const struct report *judge = differences_find_judge(manager, now_us);

    manager->collations = collations;
    manager->shortfalls = shortfalls;
    if (!manager->node.hello)
        return false;
    if (judge && judge->pg_state != PG_PRIMARY)
        judge = NULL;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        reports[i] = manager_recent_report(manager, &cluster->members[i], now_us);
    /* The last report shows whether the rules and traits are known, and they may have changed since. */
    if (manager->logins && manager->traits && manager->logins->known == manager->report.logins.known &&
        (manager->traits->known || !manager->report.traits.known))
        shortfalls_observe(shortfalls, &(struct shortfall_facts){
                                           .own = &manager->report,
                                           .rules = manager->logins,
                                           .traits = manager->traits,
                                           .primary = judge,
                                           .primary_name = judge ? cluster_member(cluster, judge->node_id)->name : "",
                                           .reports = reports,
                                           .report_count = cluster->member_count,
                                           .is_primary = manager->node.pg.state == PG_PRIMARY,
                                           .now_us = now_us,
                                       });
    return judge && collations_learn(collations, &judge->traits);
}

void manager_list_differences(const struct manager *manager, struct problems *problems)
{
    if (!manager->collations || manager->node.pg.state == PG_ABSENT)
        return;
    collations_list_problems(manager->collations, problems);
    if (!differences_find_judge(manager, manager->turned_at_us) && !cluster_follows(&manager->cluster))
        shortfalls_list_problems(manager->shortfalls, problems);
}

void manager_report_collations(const struct manager *manager, struct report *report)
{
    const struct pg_status *pg = &manager->node.pg;

    if (!manager->collations)
        return;
    collations_report(manager->collations, &report->traits);
    if (pg->state == PG_STANDBY && pg_status_takes_queries(pg) &&
        manager->collations->checked_start_us != pg->postmaster_started_us)
        report->fence.data = false;
}
