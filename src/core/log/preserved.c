/* preserved.c - see preserved.h. */
#include "core/log/preserved.h"

#include "core/log/cluster.h"
#include "core/log/generation.h"

#define TIMELINE_BITS 64

/*
 * The winner has all WAL of a member if the election needs the report of the old primary, which has all that any
 * standby has. The same holds if the election needs either that report or the member's own (G3.4, G3.5).
 * A winner that has not served can be replaced without either report (G3.19).
 */
struct election_terms preserved_next_terms(const struct cluster *cluster, const struct member *member)
{
    const struct overrides *overrides = &cluster->operation.overrides;
    const bool switchover = cluster->operation.kind == OPERATION_SWITCHOVER;
    enum preservation preserves = PRESERVES_CONFIRMED;
    uint32_t k = UINT32_MAX;

    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        k = cluster->requirements[i].k < k ? cluster->requirements[i].k : k;
    if (overrides->accepted || overrides->written_off || cluster_awaits_first_election(cluster) ||
        (cluster_is_async(cluster) && !switchover))
        preserves = PRESERVES_NOTHING;
    else if (cluster->primary.phase == PRIMARY_ACTIVE &&
             (switchover || k == 0 || (k == 1 && cluster_requires(cluster, member))))
        preserves = PRESERVES_ALL;
    return (struct election_terms){ member->directory, cluster->primary.node_id, cluster->primary.timeline, preserves };
}

static uint64_t preserved_shift(uint64_t bits, uint32_t by)
{
    return by < TIMELINE_BITS ? bits << by : 0;
}

/*
 * An earlier winner did not have the timeline that the present winner goes on from. It may have sent a standby more
 * WAL of an older timeline. No election had to preserve that WAL, because a later timeline ranks higher.
 */
static bool preserved_follows_rival(const struct cluster *cluster)
{
    const uint32_t from = cluster->primary.from_timeline.no;

    for (uint32_t i = 0; i < cluster->known_timeline_count; i++)
        if (cluster->known_timelines[i].timeline.no > from && cluster->known_timelines[i].parent.no < from)
            return true;
    return false;
}

/*
 * An election decides where the winner's last timeline ends, and it abandons all later ones. It cannot move the end of
 * an older timeline, so the bits of those stay, even if this election accepts a loss.
 */
void preserved_record_election(struct preserved *preserved, const struct cluster *cluster,
                               const struct election_terms *terms)
{
    const uint32_t newest = terms->old_timeline.no;
    const uint32_t from = cluster->primary.from_timeline.no;
    const uint64_t older = preserved_shift(UINT64_MAX, from < newest ? newest - from + 1 : 1);

    if (!directory_is(preserved->directory, terms->directory) || generation_begins(cluster))
        *preserved = (struct preserved){ .directory = terms->directory };
    if (terms->directory.no == 0 || generation_begins(cluster))
        return;
    preserved->confirmed = preserved_shift(preserved->confirmed, newest - preserved->newest.no) | 1;
    preserved->all = preserved_shift(preserved->all, newest - preserved->newest.no) | 1;
    preserved->newest.no = newest;
    if (terms->preserves == PRESERVES_NOTHING)
        preserved->confirmed &= older;
    if (terms->preserves == PRESERVES_CONFIRMED && cluster->primary.node_id != terms->old_primary)
        preserved->all &= older;
    if (preserved_follows_rival(cluster))
        preserved->all &= ~older;
    preserved->all &= preserved->confirmed;
}

enum preservation preserved_find(const struct preserved *preserved, struct directory_id directory,
                                 struct timeline timeline)
{
    if (!directory_is(preserved->directory, directory) || timeline.no > preserved->newest.no)
        return PRESERVES_NOTHING;
    const uint64_t bit = preserved_shift(1, preserved->newest.no - timeline.no);
    if (preserved->all & bit)
        return PRESERVES_ALL;
    return preserved->confirmed & bit ? PRESERVES_CONFIRMED : PRESERVES_NOTHING;
}
