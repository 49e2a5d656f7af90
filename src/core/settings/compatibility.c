/* compatibility.c - see compatibility.h. */
#include "core/settings/compatibility.h"

#include "core/log/cluster.h"

#define WITH(release) (1U << COMPATIBILITY_##release)

static const uint32_t meanings[] = {
    [MEANING_HOST_TIME_ZONE] = WITH(0_3) | WITH(0_3_AND_0_5),
    [MEANING_LOCAL_COMMIT] = WITH(0_3) | WITH(0_3_AND_0_5),
    [MEANING_FILE_RESETS] = WITH(0_3) | WITH(0_3_AND_0_5),
    [MEANING_EXPORT_RESETS] = WITH(0_3) | WITH(0_3_AND_0_5) | WITH(0_5),
    [MEANING_UNCONFIRMED_FENCE] = WITH(0_3_AND_0_5) | WITH(0_5),
    [MEANING_PROMOTE_ASKS] = WITH(0_3) | WITH(0_4),
    [MEANING_WILDCARD_CHANGES] = WITH(0_3) | WITH(0_4),
    [MEANING_PLANNED_LEASE_LOST] = WITH(0_3) | WITH(0_3_AND_0_5) | WITH(0_5),
    [MEANING_NO_BACKUP_FAILS] = WITH(0_3) | WITH(0_4),
    [MEANING_REBUILD_ASKS] = WITH(0_6),
    [MEANING_FINISH_ASKS] = WITH(0_6),
    [MEANING_EARLY_VERDICTS] = WITH(0_3) | WITH(0_4),
    [MEANING_SHORT_TIMEOUTS] = WITH(0_6),
};

static const char *const names[] = {
    [COMPATIBILITY_0_3] = "0.3.0", [COMPATIBILITY_0_4] = "0.4.0", [COMPATIBILITY_0_3_AND_0_5] = "0.3",
    [COMPATIBILITY_0_5] = "0.4",   [COMPATIBILITY_0_6] = "0.6",
};

enum compatibility compatibility_find(enum compatibility stored, uint32_t format)
{
    if (format_or_newest(format) >= 6)
        return stored;
    if (format == 5)
        return stored == COMPATIBILITY_0_3_AND_0_5 ? stored : COMPATIBILITY_0_5;
    return format == 4 ? COMPATIBILITY_0_4 : COMPATIBILITY_0_3;
}

enum compatibility compatibility_default(uint32_t format)
{
    return format_or_newest(format) >= 6 ? COMPATIBILITY_0_6 : COMPATIBILITY_0_5;
}

enum compatibility compatibility_of(const struct cluster *cluster)
{
    return compatibility_find(cluster->policy.compatibility, cluster->format);
}

bool compatibility_has(enum compatibility value, enum meaning meaning)
{
    return meanings[meaning] >> value & 1;
}

bool compatibility_means(const struct cluster *cluster, enum meaning meaning)
{
    return compatibility_has(compatibility_of(cluster), meaning);
}

const char *compatibility_name(enum compatibility value)
{
    return names[value];
}

enum compatibility compatibility_read(const char *name, enum compatibility otherwise)
{
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(names[i], name) == 0)
            return (enum compatibility)i;
    return otherwise;
}
