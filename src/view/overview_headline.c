/* overview_headline.c - collects the facts for the verdict (core/problems/headline.h) from the overview. */
#include "view/overview.h"

#include "view/change.h"
#include "view/source_view.h"

static void headline_weigh(const struct notes *problems, struct headline_facts *facts)
{
    for (const char *text = notes_next(problems, NULL); text; text = notes_next(problems, text))
        if (problem_row(notes_head(text).name)->severity > facts->gravest)
            facts->gravest = problem_row(notes_head(text).name)->severity;
}

struct headline overview_headline(const struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const struct operation *operation = overview->operation.agreed;
    const struct report *primary = status_fresh(overview->facts, status_agreed_primary(overview->facts));
    const enum standing standing = overview->standing;
    bool apart = standing == STANDING_REMOVED || standing == STANDING_DAMAGED || standing == STANDING_JOINING;
    struct headline_facts facts = {
        .in_cluster = overview->founded,
        .apart = apart ? standing_name(standing) : "",
        .writes_known = overview->writes != WRITES_UNKNOWN,
        .writes = overview->writes == WRITES_YES,
        .standby = cluster_follows(cluster),
        .following = source_view_make(overview->facts).following > 0,
        .primary = overview->primary.agreed ? overview->primary.name : "",
        .primary_cannot_load = primary && primary->binaries == BINARIES_INCOMPATIBLE,
        .hindrance = overview->verdict.hindrance ? overview->verdict.hindrance->name : "",
        .operation = operation ? overview->operation.kind : "",
        .part_of = operation && overview_change_pauses(cluster) ? change_kind_name(cluster->change.wish.kind) : "",
        .needs_operator = overview->operation.needs_operator,
        .paused = cluster->pause == PAUSE_ON,
        .survivable = overview->survives_one_more,
    };

    headline_weigh(&overview->problems, &facts);
    for (uint32_t i = 0; i < overview->member_count; i++)
        headline_weigh(&overview->members[i].problems, &facts);
    return headline_make(&facts);
}
