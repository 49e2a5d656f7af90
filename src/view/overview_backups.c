/* overview_backups.c - each data node reports a problem of the backups, and status shows it once. */
#include "view/parts.h"

bool overview_is_repeated(const struct status_facts *facts, const struct member *member, const struct problem *problem)
{
    const struct cluster *cluster = status_cluster(facts);

    if (problem->name != PROBLEM_BACKUP_OVERDUE && problem->name != PROBLEM_BACKUP_OLD &&
        problem->name != PROBLEM_BACKUP_WAL_MISSING && problem->name != PROBLEM_BACKUPS_UNKNOWN)
        return false;
    for (const struct member *other = cluster->members; other < cluster->members + cluster->member_count; other++) {
        const struct report *report = other->node_id < member->node_id ? status_fresh(facts, other) : NULL;
        for (uint32_t i = 0; report && i < report->problems.count; i++)
            if (report->problems.list[i].name == problem->name)
                return true;
    }
    return false;
}
