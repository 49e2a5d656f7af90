/*
 * rules_generation.c - COMMIT, the entry that makes the candidates the cluster's data, and FINISH (G9). See change.h.
 *
 * COMMIT elects nobody. It leaves the state of a failover whose winner was lost before its promotion: all candidates
 * end at the base, and no commit has been acknowledged beyond it. So the ordinary rules go on from there.
 */
#include "base/shell.h"
#include "core/log/generation.h"
#include "core/log/rules.h"

#include "base/text.h"

static bool commit_names_candidates(const struct cluster *cluster, const struct requirement *requirement)
{
    uint32_t named = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        named += cluster->members[i].part.work == PART_BUILT &&
                 requirement_names(requirement, change_directory(cluster, cluster->change.at, &cluster->members[i]));
    return named == requirement->count && requirement_sound(requirement);
}

static void commit_generation(struct cluster *cluster, const struct command *command)
{
    const struct change *change = &cluster->change;
    struct generation *generation = &cluster->generation;

    if (generation->branch_count == PAST_BRANCHES_MAX)
        memmove(generation->branches, generation->branches + 1,
                --generation->branch_count * sizeof generation->branches[0]);
    generation->branches[generation->branch_count] = generation_branch(cluster);
    if (cluster->format >= 4 && change->seal.timeline.no == generation_branch(cluster).timeline.no)
        generation->branches[generation->branch_count].end = change->seal.lsn;
    generation->branches[generation->branch_count++].ended_us = command->wall_us;
    generation->no++;
    generation->change_at = change->at;
    generation->wish = change->wish;
    generation->made = change->made;
    generation->seal = change->seal;
    generation->chores = true;
    cluster->system_identifier = change->made.system_identifier;
}

static void commit_members(struct cluster *cluster, const struct command *command)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct member *member = &cluster->members[i];
        struct part *part = &member->part;
        bool built = part->work == PART_BUILT;
        if (member->kind != NODE_DATA)
            continue;
        part->data = built ? DATA_TO_SWITCH : part_takes_part(part) ? DATA_LATE : DATA_LEFT;
        part->work = part_takes_part(part) ? PART_NONE : part->work;
        part->old = OLD_KEPT;
        part->parcel = built;
        member->directory = built ? change_directory(cluster, cluster->change.at, member) : (struct directory_id){ 0 };
        member->written_off = member->nominated = false;
        if (reinit_is_open(&member->reinit))
            rules_end_reinit(cluster, command, member, "the cluster has got other data");
    }
}

/* No number is used up, since a restore looks for newer timelines number by number. All so far count as given out. */
static void commit_timelines(struct cluster *cluster, int32_t first)
{
    const struct made *made = &cluster->generation.made;

    if (made->timeline_seen.no > cluster->timeline_max.no && cluster_may_reserve(cluster, made->timeline_seen))
        cluster->timeline_max = made->timeline_seen;
    if (made->base.timeline.no > cluster->timeline_max.no)
        cluster->timeline_max = made->base.timeline;
    cluster->generation.timeline_before = cluster->timeline_max;
    cluster->timeline_old.no = cluster->timeline_max.no - 1;
    memset(cluster->known_timelines, 0, sizeof cluster->known_timelines);
    cluster->known_timeline_count = 1;
    cluster->known_timelines[0] = (struct known_timeline){ .timeline = cluster->timeline_max, .node_id = first };
}

/* Two new tokens, so that no report about the old data counts. */
static void commit_fence(struct cluster *cluster, const struct command *command, const struct member *first)
{
    const struct wal_point *base = &cluster->generation.made.base;

    cluster->token.no += 2;
    cluster->generation.token = cluster->change.token = cluster->token;
    cluster->primary = (struct primary){
        .node_id = first->node_id,
        .phase = PRIMARY_ELECTED,
        .directory = first->directory,
        .token = { cluster->token.no - 1 },
        .timeline = cluster->timeline_max,
        .from_timeline = base->timeline,
        .position = base->lsn,
        .permitted_at = cluster->version,
        .since_us = command->wall_us,
    };
    cluster->requirement_count = 1;
    cluster->requirements[0] = command->advance.requirement;
    cluster->requirements[0].version = ++cluster->requirement_version;
    cluster->requirements[0].token = cluster->primary.token;
    cluster->pause = PAUSE_OFF;
    cluster->operation.from = first->node_id;
    cluster->operation.at = cluster->version;
    cluster->operation.overrides = (struct overrides){ .accepted = true }; /* any candidate has all there is */
}

enum apply_result rules_generation_commit(struct cluster *cluster, const struct command *command, char *reason)
{
    struct change *change = &cluster->change;
    const struct member *first = cluster_member(cluster, command->advance.first);
    char detail[TEXT_SIZE];

    if (!change->sealed || change->wish.hold || change->made.id == 0 || change_find_unbuilt(cluster) ||
        change_count_parts(cluster) != change->part_count)
        return rules_refuse(reason, "the old primary has not been fenced, or a candidate is missing");
    if (!first || first->part.work != PART_BUILT || !first->registered ||
        !commit_names_candidates(cluster, &command->advance.requirement))
        return rules_refuse(reason, "a node without a candidate is named");
    assert(cluster_fenced(cluster));
    commit_generation(cluster, command);
    commit_members(cluster, command);
    commit_timelines(cluster, first->node_id);
    commit_fence(cluster, command, first);
    change->sealed = false;
    rules_change_enter(cluster, PHASE_COMMITTED);
    (void)text_print(detail, sizeof detail, "PostgreSQL %" PRIu32 " %s from " LSN_FORMAT, change->made.major,
                     rules_wording(cluster, "goes on", "continues"), LSN_PARTS(change->made.base.lsn));
    rules_change_record(cluster, command, true, "is committed", detail);
    return APPLY_OK;
}

enum apply_result rules_generation_finish(struct cluster *cluster, const struct command *command, char *reason)
{
    bool kept = false;

    if (change_is_open(&cluster->change) && !change_only_tries(cluster, &cluster->change.wish))
        return rules_refuse(reason, "the %s is not committed: --cancel removes what it has made",
                            change_kind_name(cluster->change.wish.kind));
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct member *member = &cluster->members[i];
        if (member->part.data == DATA_LATE)
            return rules_refuse(reason,
                                "node \"%s\" is delayed, and has not reached the upgrade yet: wait for it, or run "
                                "\"rmctl node reinit %s\"",
                                member->name, shell_word(member->name).text);
        if (member->part.old != OLD_KEPT)
            continue;
        kept = true;
        member->part.old = OLD_TO_REMOVE;
        member->part.parcel = false;
    }
    if (!kept)
        return APPLY_NOTHING;
    if (generation_begins(cluster) && cluster->primary.phase != PRIMARY_ACTIVE)
        return rules_refuse(reason, "the new data has had no primary yet, so the old data may still be needed");
    rules_record(cluster, command, 0, cluster->generation.wish.kind == CHANGE_UPGRADE ? RECORD_UPGRADE : RECORD_RESTORE,
                 "an operator has finished the %s: the old data is removed",
                 change_kind_name(cluster->generation.wish.kind));
    return APPLY_OK;
}
