/* override.c - what the overrides of operators keep. See override.h; rules_override.c records them. */
#include "core/log/override.h"

#include "core/log/cluster.h"
#include "core/wal/wal_held.h"

bool overrides_keep_more(const struct cluster *cluster, struct timeline timeline, struct lsn lsn)
{
    const struct overrides *words = &cluster->operation.overrides;

    return wal_held_cmp((struct wal_held){ .timeline = words->timeline, .end = words->lsn },
                        (struct wal_held){ .timeline = timeline, .end = lsn }) > 0;
}

struct overrides overrides_kept(const struct cluster *cluster)
{
    const struct overrides *words = &cluster->operation.overrides;

    return (struct overrides){ .timeline = words->timeline, .lsn = words->lsn };
}
