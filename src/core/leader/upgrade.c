/* upgrade.c - see upgrade.h. */
#include "core/leader/upgrade.h"

uint32_t upgrade_held_at(const struct cluster *cluster)
{
    struct shared_parameter row;
    const char *value = shared_find(&cluster->shared, FORMAT_MAX_PARAMETER, &row);
    uint32_t format = 0;

    if (!value)
        return 0;
    for (; *value >= '0' && *value <= '9' && format <= UINT8_MAX; value++)
        format = format * 10 + (uint32_t)(*value - '0');
    return format != 0 ? format : FORMAT_OLDEST;
}

/* The program that this member runs now; NULL: not known. */
static const struct release *upgrade_release_of(const struct member *member, const struct report *report,
                                                const struct releases *releases, uint64_t own_raft_id)
{
    const struct known_release *known = releases_find(releases, member->raft_id);

    if (member->raft_id == own_raft_id)
        return &releases->own;
    return report && known && known->start_no == member->start_no ? &known->release : NULL;
}

struct upgrade upgrade_assess(const struct cluster *cluster, const struct assessment *members,
                              const struct releases *releases, uint64_t own_raft_id)
{
    struct upgrade upgrade = { .wanted = cluster->format, .held_at = upgrade_held_at(cluster) };
    uint32_t formats[MEMBERS_MAX] = { 0 };
    uint32_t common = upgrade.held_at != 0 ? upgrade.held_at : UINT32_MAX;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = i < members->count ? members->members[i].report : NULL;
        const struct release *release = upgrade_release_of(&cluster->members[i], report, releases, own_raft_id);
        formats[i] = release ? release->format_max : 0;
        upgrade.wanted = formats[i] > upgrade.wanted ? formats[i] : upgrade.wanted;
        common = formats[i] < common ? formats[i] : common;
    }
    if (upgrade.wanted == cluster->format)
        return upgrade;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (formats[i] == 0)
            upgrade.unheard |= 1u << i;
        else if (formats[i] < upgrade.wanted)
            upgrade.older |= 1u << i;
    }
    upgrade.next = common > cluster->format ? common : 0;
    return upgrade;
}
