/* sight.c - see sight.h. */
#include "member/sight.h"

struct sight manager_sight(const struct manager *manager, int64_t now_us)
{
    const struct manager_snapshot seen = manager_snapshot(manager);
    struct sight sight = {
        .cluster = manager_known_cluster(manager),
        .applied = seen.cluster,
        .node = seen.node,
        .raft = seen.raft,
        .members = seen.members,
        .leaderless_since_us = seen.leaderless_since_us,
        .in_raft = true,
        .now_us = now_us,
    };

    for (uint32_t i = 0; i < sight.cluster->member_count; i++)
        sight.peers[i].report = manager_report_of(manager, &sight.cluster->members[i], now_us, &sight.peers[i].age_us);
    return sight;
}
