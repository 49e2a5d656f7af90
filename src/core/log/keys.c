/* keys.c - lookups among the keys of the agreed state. See keys.h. */
#include "core/log/keys.h"

#include "core/log/cluster.h"

const struct permit *cluster_permit(const struct cluster *cluster, const struct key *key)
{
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++)
        if (key_is(&cluster->admissions.permits[i].pass.key, key))
            return &cluster->admissions.permits[i];
    return NULL;
}

bool permit_admits(const struct permit *permit, int64_t wall_us)
{
    return permit->state == PERMIT_OPEN && (permit->until_us == 0 || wall_us < permit->until_us);
}

bool cluster_permit_is_held(const struct cluster *cluster, const struct permit *permit, int32_t node_id)
{
    bool held = permit->holder_count == 0;

    for (uint32_t i = 0; i < permit->holder_count; i++)
        held = held || permit->holders[i] == node_id;
    return held && !permit->left_behind && cluster->format >= 3;
}

const struct member *cluster_find_untrusted(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].keys.untrusted)
            return &cluster->members[i];
    return NULL;
}

bool cluster_distrusts(const struct cluster *cluster, uint64_t raft_id)
{
    const struct member *member = cluster_member_by_raft(cluster, raft_id);

    return member && member->keys.untrusted;
}

bool cluster_keys_in_force(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (!key_is_set(&cluster->members[i].keys.key))
            return false;
    return cluster->member_count > 0;
}

bool cluster_names_in_force(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (!cluster->members[i].keys.named)
            return false;
    return cluster->member_count > 0;
}
