/* verdict.c - see verdict.h. */
#include "core/operate/verdict.h"

struct write_verdict verdict_on_writes(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct report *report = sight_recent(sight, cluster_member(cluster, cluster->primary.node_id));
    struct write_verdict verdict = { 0 };

    if (!report || report->pg_state != PG_PRIMARY || cluster_fenced(cluster))
        return verdict;
    uint32_t hindered = report->service.hindered & ~report->service.spared;
    /* The problems also tell of a closed fence, and of a primary whose format has no service_report. */
    verdict.serves = sight_shows_writes(sight) && !report->closed && !(hindered & hindrances_with_harm(HARM_ALL)) &&
                     !problems_find(&report->problems, PROBLEM_KIND_READ_ONLY) && !assess_is_unheard(report);
    verdict.writes = verdict.serves && !(hindered & ~hindrances_with_harm(HARM_NONE));
    verdict.hindrance = hindrance_first(verdict.serves ? hindered : hindered & hindrances_with_harm(HARM_ALL));
    if (verdict.writes && report->service.spared != 0)
        verdict.hindrance = hindrance_first(report->service.spared);
    return verdict;
}
