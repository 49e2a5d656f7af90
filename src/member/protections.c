/* protections.c - see protections.h. */
#include "member/protections.h"

#include "member/parts.h"

enum protection manager_judge_protection(const struct manager *manager, int32_t node_id, enum protection recorded,
                                         int64_t now_us)
{
    const struct pg_status *pg = &manager->node.pg;
    const struct report *report = manager_recent_report(manager, cluster_member(&manager->cluster, node_id), now_us);
    const uint32_t reported = report ? traits_find_value(&report->traits, TRAIT_PROTECTION, PROTECTION_TRAIT) : 0;

    return protection_of_member(&(struct member_protection){
        .recorded = recorded,
        .reports =
            reported != 0 || (report && report->traits.surveys), /* the first reports of a start have no traits */
        .reported = reported,
        .is_followed = pg->state == PG_UNKNOWN || (pg->conf_present && pg->conf.upstream == node_id && pg->conf.source),
    });
}

void manager_protections(struct manager *manager, enum protection own, const struct protections *others)
{
    manager->protection = own;
    manager->node.protections = *others;
}
