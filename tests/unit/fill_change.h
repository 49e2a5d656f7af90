/* fill_change.h - values from chance for a change, a generation and their commands. See fill.h. */
#ifndef RAFTMGR_TEST_FILL_CHANGE_H
#define RAFTMGR_TEST_FILL_CHANGE_H

#include "fill_values.h"

static inline void fill_wish(struct change_wish *wish, uint32_t format)
{
    FILL4(wish, major, max_pause_ms, target_us, target_lsn);
    FILL(wish, timeline);
    wish->kind = (enum change_kind)number_to(CHANGE_RESTORE);
    wish->target_kind = (enum target_kind)number_to(TARGET_NAME);
    wish->dry_run = number_to(1);
    wish->hold = number_to(1);
    wish->force = number_to(1);
    wish->update_extensions = number_to(1);
    wish->from_delayed = number_to(1);
    if (format >= 4)
        FILL(wish, accepted);
    wish->drill = format >= 4 && number_to(1);
    wish->amcheck = format >= 4 && number_to(1);
    fill_text(wish->bindir, sizeof wish->bindir);
    fill_text(wish->target_name, sizeof wish->target_name);
    fill_text(wish->backup, sizeof wish->backup);
}

static inline void fill_made(struct made *made)
{
    FILL4(made, id, system_identifier, major, timeline_seen);
    FILL2(&made->base, timeline, lsn);
}

static inline void fill_generation(struct generation *generation, uint32_t format)
{
    generation->no = 1 + number_to(9);
    FILL4(generation, change_at, token, timeline_before, seal.lsn);
    FILL(generation, seal.timeline);
    fill_wish(&generation->wish, format);
    fill_made(&generation->made);
    generation->chores = number_to(1);
    generation->branch_count = number_to(PAST_BRANCHES_MAX);
    for (uint32_t i = 0; i < generation->branch_count; i++) {
        FILL2(&generation->branches[i], system_identifier, timeline);
        FILL(&generation->branches[i], ended_us);
        if (format >= 4)
            FILL(&generation->branches[i], end);
    }
}

static inline void fill_cluster_change(struct cluster *cluster)
{
    struct change *change = &cluster->change;

    change->at = 1 + number_to(1000);
    FILL4(change, phase_at, maker, token, pause_ms);
    FILL4(change, last_commit_us, since_us, seal.timeline, seal.lsn);
    change->phase = (enum change_phase)number_to(PHASE_REHEARSED);
    change->part_count = number_to(MEMBERS_MAX);
    change->sealed = number_to(1);
    fill_wish(&change->wish, cluster->format);
    fill_made(&change->made);
    fill_text(change->failure, sizeof change->failure);
    fill_text(change->notes, sizeof change->notes);
    fill_generation(&cluster->generation, cluster->format);
    if (cluster->format >= 4) {
        fill_text(change->findings, sizeof change->findings);
        FILL4(&cluster->drills, ended_us, node_id, proved_us, took_us);
        FILL(&cluster->drills, reached);
        cluster->left.version = 1;
        cluster->left.count = 1;
        cluster->left.nodes[0] =
            (struct left_node){ 2, "a name", LEFT_TAKEN, 3, { { 4 }, { 5 }, 6, true }, { .raft_id = 7 } };
        fill_text(cluster->drills.failure, sizeof cluster->drills.failure);
    }
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct part *part = &cluster->members[i].part;
        part->work = (enum part_work)number_to(PART_UNDO);
        part->data = (enum part_data)number_to(DATA_LEFT);
        part->old = (enum part_old)number_to(OLD_TO_REMOVE);
        part->parcel = number_to(1);
        fill_text(part->failure, sizeof part->failure);
    }
}

static inline void fill_change_command(struct command *command)
{
    if (command->kind == COMMAND_CHANGE) {
        command->change.step = (enum change_step)number_to(CHANGE_FINISH);
        FILL2(&command->change, phase_at, maker);
        fill_wish(&command->change.wish, command->format);
        command->change.without_count = number_to(MEMBERS_MAX);
        for (uint32_t i = 0; i < command->change.without_count; i++)
            FILL(&command->change, without[i]);
    } else if (command->kind == COMMAND_ADVANCE) {
        command->advance.step = (enum advance_step)number_to(ADVANCE_GIVE_UP);
        FILL4(&command->advance, phase_at, token, stopped_start_no, first);
        FILL2(&command->advance.seal, timeline, lsn);
        fill_requirement(&command->advance.requirement, DIRECTORIES_MAX);
        fill_text(command->advance.reason, sizeof command->advance.reason);
    } else {
        command->part.task = (enum work_task)number_to(WORK_FINISH);
        FILL(&command->part, step);
        FILL2(&command->part.result, pause_ms, last_commit_us);
        command->part.failed = number_to(1);
        command->part.result.has_candidate = number_to(1);
        fill_made(&command->part.result.made);
        fill_text(command->part.result.text, sizeof command->part.result.text);
        fill_text(command->part.result.notes, sizeof command->part.result.notes);
        if (command->format >= 4)
            fill_text(command->part.result.refusals, sizeof command->part.result.refusals);
    }
}

#endif
