/* coverage.c - which data directories together hold every acknowledged commit. The reasoning is in coverage.h. */
#include "core/log/coverage.h"

#include "core/wal/wal_held.h"

static bool coverage_list_has(const struct directory_id *list, uint32_t count, struct directory_id directory)
{
    for (uint32_t i = 0; i < count; i++)
        if (directory_is(list[i], directory))
            return true;
    return false;
}

/* How many directories of this requirement have not reported. Those that an earlier requirement names do not count. */
static uint32_t coverage_count_missing(const struct cluster *cluster, uint32_t index,
                                       const struct directory_id *reported, uint32_t reported_count)
{
    const struct requirement *requirement = &cluster->requirements[index];
    uint32_t missing = 0;

    for (uint32_t i = 0; i < requirement->count; i++) {
        bool counted = coverage_list_has(reported, reported_count, requirement->directories[i]);
        for (uint32_t j = 0; j < index; j++)
            counted = counted || requirement_names(&cluster->requirements[j], requirement->directories[i]);
        missing += !counted;
    }
    return missing;
}

bool requirements_met(const struct cluster *cluster, const struct directory_id *reported, uint32_t reported_count)
{
    uint32_t missing = 0;
    uint32_t least = UINT32_MAX;

    if (coverage_list_has(reported, reported_count, cluster->primary.directory))
        return true;
    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        missing += coverage_count_missing(cluster, i, reported, reported_count);
        least = cluster->requirements[i].k < least ? cluster->requirements[i].k : least;
    }
    return missing < least;
}

static void add_directory(struct requirement *requirement, struct directory_id directory, struct directory_id winner)
{
    if (directory.no == 0 || directory_is(directory, winner) || requirement_names(requirement, directory))
        return;
    if (requirement->count < DIRECTORIES_MAX)
        requirement->directories[requirement->count++] = directory;
}

/* All directories that the replaced requirements name, and the replaced primary's, less the winner's; the least k. */
static void least_requirement(const struct cluster *cluster, struct directory_id winner,
                              struct requirement *requirement)
{
    *requirement = (struct requirement){ .k = UINT32_MAX };
    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        const struct requirement *old = &cluster->requirements[i];
        if (old->k < requirement->k)
            requirement->k = old->k;
        for (uint32_t j = 0; j < old->count; j++)
            add_directory(requirement, old->directories[j], winner);
    }
    add_directory(requirement, cluster->primary.directory, winner);
    if (requirement->k > requirement->count)
        requirement->k = requirement->count;
}

void elect_requirement(const struct cluster *cluster, struct directory_id winner, const struct directory_id *answering,
                       uint32_t answering_count, struct requirement *ret_requirement)
{
    least_requirement(cluster, winner, ret_requirement);
    /* One place stays free for the winner's own directory: a later requirement may name it as well (check.c). */
    for (uint32_t i = 0; i < answering_count && ret_requirement->count < DIRECTORIES_MAX - 1; i++)
        add_directory(ret_requirement, answering[i], winner);
    if (cluster->policy.durability != DURABILITY_STRICT && ret_requirement->k > answering_count)
        ret_requirement->k = answering_count;
    if (ret_requirement->k == 0)
        *ret_requirement = (struct requirement){ 0 };
}

bool elect_requirement_allowed(const struct cluster *cluster, struct directory_id winner,
                               const struct requirement *requirement)
{
    struct requirement least;

    least_requirement(cluster, winner, &least);
    if (requirement->k > least.k)
        return false;
    if (requirement->k == 0)
        return requirement->count == 0;
    for (uint32_t i = 0; i < least.count; i++)
        if (!requirement_names(requirement, least.directories[i]))
            return false;
    return true;
}

bool elect_falls_short(const struct cluster *cluster, struct directory_id directory, struct wal_point end)
{
    const struct primary *primary = &cluster->primary;

    return cluster->format >= 5 && primary->phase == PRIMARY_ELECTED && directory_is(directory, primary->directory) &&
           wal_point_cmp(end, (struct wal_point){ primary->from_timeline, primary->position }) < 0;
}
