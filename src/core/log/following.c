/* following.c - answers whether the cluster follows a source. See following.h; rules_following.c changes that state. */
#include "core/log/following.h"

#include "core/log/cluster.h"

bool cluster_follows(const struct cluster *cluster)
{
    return cluster->operation.kind == OPERATION_FOLLOW;
}

bool cluster_demotes(const struct cluster *cluster)
{
    return cluster->operation.kind == OPERATION_SWITCHOVER && cluster->following.link_at != 0 &&
           cluster->operation.at == cluster->following.link_at && cluster->primary.phase == PRIMARY_ACTIVE;
}

bool cluster_is_at_rest(const struct cluster *cluster)
{
    return cluster->operation.kind == OPERATION_NONE || (cluster_follows(cluster) && !cluster->following.hold.on);
}

bool cluster_lets_rewind(const struct cluster *cluster, const struct member *member, struct timeline timeline)
{
    const struct consent *consent = &cluster->following.consent;

    for (uint32_t i = 0; i < consent->count; i++)
        if (directory_is(consent->directories[i], member->directory))
            return consent->timeline.no == timeline.no;
    return false;
}
