/* trail.c - see trail.h. */
#include "core/log/trail.h"

#include "core/log/command.h"

/* Only trusted members choose the values, so this need not withstand a search for collisions. */
static uint64_t trail_mix(uint64_t stamp, uint64_t value)
{
    stamp = (stamp ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    return stamp ^ stamp >> 32;
}

void trail_extend(struct cluster *cluster, const struct command *command)
{
    uint64_t stamp = trail_mix(trail_mix(trail_end(cluster).stamp, command->raft_id), (uint64_t)command->wall_us);

    if (cluster_find_untrusted(cluster))
        cluster->trail.stamps[cluster->trail.count++ % TRAIL_STAMPS_MAX] = stamp;
}

struct trail_mark trail_end(const struct cluster *cluster)
{
    const struct trail *trail = &cluster->trail;

    if (trail->count == 0)
        return (struct trail_mark){ 0 };
    return (struct trail_mark){ cluster->cluster_id, cluster->epoch, trail->count,
                                trail->stamps[(trail->count - 1) % TRAIL_STAMPS_MAX] };
}

enum trail_verdict trail_judge(const struct cluster *cluster, const struct trail_mark *mark)
{
    const struct trail *trail = &cluster->trail;

    if (mark->count == 0 || mark->cluster_id != cluster->cluster_id || mark->epoch != cluster->epoch)
        return TRAIL_PASSED;
    if (mark->count > trail->count)
        return TRAIL_MISSED;
    if (trail->count - mark->count >= TRAIL_STAMPS_MAX)
        return TRAIL_FORGOTTEN;
    return trail->stamps[(mark->count - 1) % TRAIL_STAMPS_MAX] == mark->stamp ? TRAIL_PASSED : TRAIL_MISSED;
}
