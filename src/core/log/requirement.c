/* requirement.c - comparing durability requirements. See requirement.h; how they change: rules_requirements.c. */
#include "core/log/cluster.h"

const struct requirement *cluster_requirement(const struct cluster *cluster)
{
    return cluster->requirement_count == 0 ? NULL : &cluster->requirements[cluster->requirement_count - 1];
}

bool requirement_names(const struct requirement *requirement, struct directory_id directory)
{
    for (uint32_t i = 0; i < requirement->count; i++)
        if (directory_is(requirement->directories[i], directory))
            return true;
    return false;
}

bool requirement_distinct(const struct requirement *requirement)
{
    if (requirement->count > DIRECTORIES_MAX)
        return false;
    for (uint32_t i = 0; i < requirement->count; i++) {
        if (requirement->directories[i].no == 0)
            return false;
        for (uint32_t j = 0; j < i; j++)
            if (directory_is(requirement->directories[i], requirement->directories[j]))
                return false;
    }
    return true;
}

bool requirement_sound(const struct requirement *requirement)
{
    return requirement->k <= requirement->count && requirement_distinct(requirement);
}

bool requirement_same(const struct requirement *left, const struct requirement *right)
{
    if (left->k != right->k || left->count != right->count)
        return false;
    for (uint32_t i = 0; i < left->count; i++)
        if (!requirement_names(right, left->directories[i]))
            return false;
    return true;
}

bool cluster_is_async(const struct cluster *cluster)
{
    return cluster->policy.durability == DURABILITY_ASYNC && cluster->requirement_count == 1 &&
           cluster->requirements[0].k == 0;
}

void requirement_merge(struct requirement *into, const struct requirement *other)
{
    if (other->k < into->k)
        into->k = other->k;
    for (uint32_t i = 0; i < other->count; i++) {
        if (requirement_names(into, other->directories[i]))
            continue;
        if (into->count < DIRECTORIES_MAX)
            into->directories[into->count++] = other->directories[i];
        else
            into->k = 0;
    }
}
