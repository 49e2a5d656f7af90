/*
 * overview_databases.c - the way out for a node that lacks the files of a database: a switchover, then a rebuild.
 *
 * Both need another node that has been surveyed since, and lacks none. A rebuild from a damaged primary would copy
 * the damage.
 */
#include "view/parts.h"

#include "base/shell.h"
#include "core/operate/offers.h"

/* The damaged node has asked for a new round of surveys when it found its loss (member/databases.c). */
static bool databases_are_whole(const struct report *report, const struct report *damaged)
{
    return report && report->traits.known && report->traits.round >= damaged->trials_wanted &&
           !report_lacks_database(report);
}

/* Returns a standby to which a switchover would help, if possible the next primary, or NULL. */
static const struct member *databases_find_heir(const struct overview *overview, const struct sight *sight,
                                                const struct report *damaged)
{
    const int32_t next = overview_next_primary(overview, NULL);
    const struct member *heir = NULL;

    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct member *member = overview->members[i].member;
        if ((!heir || member->node_id == next) && databases_are_whole(sight_recent(sight, member), damaged) &&
            offer_may_switch_to(sight, member))
            heir = member;
    }
    return heir;
}

void overview_offer_databases(struct overview *overview, const struct sight *sight)
{
    const struct member *primary = cluster_member(sight->cluster, sight->cluster->primary.node_id);
    const bool follows = cluster_follows(sight->cluster);

    for (struct overview_member *row = overview->members; row < overview->members + overview->member_count; row++) {
        /* A server that has just started may have its files again. */
        if (!report_lacks_database(row->report) || !row->report->traits.known || (!primary && !follows))
            continue;
        const struct member *heir =
            row->member == primary && !follows ? databases_find_heir(overview, sight, row->report) : NULL;
        if (heir)
            notes_advise(&row->problems, PROBLEM_DATABASE_ON_STANDBY,
                         advice_anywhere("rmctl switchover %s", shell_word(heir->name).text),
                         "%s reports no missing files. To make it the primary, so that this node can be rebuilt, run",
                         heir->name);
        else if (follows || databases_are_whole(sight_recent(sight, primary), row->report))
            notes_advise(&row->problems, PROBLEM_DATABASE_ON_PRIMARY,
                         advice_anywhere("rmctl node reinit %s", shell_word(row->member->name).text),
                         "to copy the missing files from the %s with a rebuild, run", follows ? "source" : "primary");
    }
}
