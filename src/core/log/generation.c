/* generation.c - see generation.h. */
#include "core/log/generation.h"

#include "base/fixed_words.h"
#include "core/log/timelines.h"

struct directory_id change_directory(const struct cluster *cluster, uint64_t change_at, const struct member *member)
{
    const uint64_t parts[] = { cluster->cluster_id, change_at, member->raft_id };
    uint64_t mix = 0;

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        mix = (mix ^ parts[i]) * UINT64_C(0x9e3779b97f4a7c15);
        mix ^= mix >> 29;
    }
    return (struct directory_id){ mix >> 2 | UINT64_C(1) << 62 };
}

bool change_needs(const struct cluster *cluster, const struct member *member)
{
    const struct change *change = &cluster->change;
    bool late = change->wish.kind == CHANGE_UPGRADE && member->replication.apply_delay_ms != 0 &&
                member->node_id != change->maker;

    return part_takes_part(&member->part) && !late;
}

const struct member *change_find_unchecked(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].part.work == PART_ASKED)
            return &cluster->members[i];
    return NULL;
}

const struct member *change_find_unbuilt(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (change_needs(cluster, &cluster->members[i]) && cluster->members[i].part.work != PART_BUILT)
            return &cluster->members[i];
    return NULL;
}

uint32_t change_count_parts(const struct cluster *cluster)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        count += part_takes_part(&cluster->members[i].part);
    return count;
}

bool change_has_data_of(const struct cluster *cluster, const struct member *member)
{
    return part_is_behind(&member->part) || member->part.work == PART_UNDO ||
           (cluster->change.sealed && (member->part.work == PART_BUILT || member->node_id == cluster->change.maker));
}

bool change_only_tries(const struct cluster *cluster, const struct change_wish *wish)
{
    return cluster->format >= 4 && wish->kind == CHANGE_RESTORE && (wish->drill || wish->dry_run);
}

bool change_gives_way(const struct cluster *cluster, const struct change_wish *wish)
{
    return change_is_open(&cluster->change) && change_only_tries(cluster, &cluster->change.wish) && !wish->dry_run &&
           !wish->drill;
}

const char *change_shortfall(const struct change *change)
{
    return change->wish.kind == CHANGE_RESTORE ? fixed_words_shortfall(change->notes) : NULL;
}

bool change_is_held(const struct cluster *cluster)
{
    const struct change *change = &cluster->change;

    return change->phase == PHASE_HELD ||
           (change->phase == PHASE_BUILDING && change->wish.hold && !change_find_unbuilt(cluster));
}

bool change_stops_primary(const struct cluster *cluster)
{
    return cluster->change.phase == PHASE_STOPPING && cluster->operation.kind == OPERATION_SWITCHOVER;
}

int32_t change_prefers(const struct cluster *cluster)
{
    const struct change *change = &cluster->change;

    return cluster_fenced(cluster) && !change->sealed && token_is(change->token, cluster->token)
               ? cluster->primary.node_id
               : 0;
}

struct past_branch generation_branch(const struct cluster *cluster)
{
    const struct primary *primary = &cluster->primary;

    return (struct past_branch){ .system_identifier = cluster->system_identifier,
                                 .timeline =
                                     primary->phase == PRIMARY_ACTIVE ? primary->timeline : primary->from_timeline };
}

bool generation_disowns(const struct cluster *cluster, const struct member *member, struct wal_point end)
{
    const struct generation *generation = &cluster->generation;
    const struct wal_held base = { .timeline = generation->made.base.timeline, .end = generation->made.base.lsn };
    /* An operator may have let this data go on alone. That does not cover other data which the node shows later. */
    bool chosen =
        member->node_id == cluster->primary.node_id && directory_is(member->directory, cluster->primary.directory);

    return end.timeline.no <= generation->timeline_before.no && !chosen &&
           !directory_is(member->directory, change_directory(cluster, generation->change_at, member)) &&
           wal_held_cmp((struct wal_held){ .timeline = end.timeline, .end = end.lsn }, base) > 0;
}

bool generation_gave_up(const struct cluster *cluster, const struct member *member, struct directory_id directory,
                        const struct history *history, struct wal_held wal)
{
    const struct generation *generation = &cluster->generation;
    const struct history_row *left = cluster_leaves_wal_at(cluster, history, wal.timeline);

    if (generation->no == 0 || generation->wish.kind != CHANGE_RESTORE ||
        directory_is(directory, change_directory(cluster, generation->change_at, member)))
        return false;
    if (left) /* a promotion by hand does not make data newer */
        wal = (struct wal_held){ .timeline = left->timeline, .end = left->end };
    return wal.timeline.no <= generation->timeline_before.no &&
           (wal.wrote || wal.end.at != generation->made.base.lsn.at);
}

bool generation_awaits_timeline(const struct cluster *cluster, const struct member *member, struct timeline own)
{
    const struct generation *generation = &cluster->generation;

    return generation->no != 0 && own.no <= generation->timeline_before.no &&
           directory_is(member->directory, change_directory(cluster, generation->change_at, member));
}

bool generation_begins(const struct cluster *cluster)
{
    return cluster->primary.from_timeline.no <= cluster->generation.timeline_before.no;
}

bool generation_upgrades(const struct cluster *cluster, struct token token)
{
    enum { TOKENS_OF_A_CHANGE = 3 }; /* SEAL takes one, and COMMIT two */
    const struct generation *generation = &cluster->generation;

    return generation->wish.kind == CHANGE_UPGRADE && token_is(generation->token, cluster->token) &&
           token.no + TOKENS_OF_A_CHANGE == cluster->token.no;
}
