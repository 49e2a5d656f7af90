/* compatibility.c - see compatibility.h. */
#include "core/log/compatibility.h"

#include "core/log/cluster.h"

enum compatibility compatibility_of(const struct cluster *cluster)
{
    const enum compatibility stored = cluster->policy.compatibility;

    if (format_or_newest(cluster->format) >= 6)
        return stored;
    if (cluster->format == 5)
        return stored == COMPATIBILITY_0_3_AND_0_5 ? stored : COMPATIBILITY_0_5;
    return cluster->format == 4 ? COMPATIBILITY_0_4 : COMPATIBILITY_0_3;
}

bool compatibility_is_old(const struct cluster *cluster)
{
    return compatibility_of(cluster) != COMPATIBILITY_0_6;
}

bool compatibility_fails_without_backup(const struct cluster *cluster)
{
    const enum compatibility value = compatibility_of(cluster);

    return value == COMPATIBILITY_0_3 || value == COMPATIBILITY_0_4;
}

const char *compatibility_name(enum compatibility value)
{
    static const char *const names[] = {
        [COMPATIBILITY_0_3] = "0.3.0", [COMPATIBILITY_0_4] = "0.4.0", [COMPATIBILITY_0_3_AND_0_5] = "0.3",
        [COMPATIBILITY_0_5] = "0.4",   [COMPATIBILITY_0_6] = "0.6",
    };

    return names[value];
}
