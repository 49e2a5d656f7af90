/* codec_change.c - the bytes of a change, of a generation, and of their commands. See codec_walk.h. */
#include "core/log/rules.h"

static void walk_wish(struct walk *walk, struct change_wish *wish)
{
    WALK_ENUM(walk, &wish->kind, CHANGE_RESTORE);
    walk_text(walk, wish->bindir, sizeof wish->bindir);
    walk_u32(walk, &wish->major);
    walk_bool(walk, &wish->dry_run);
    walk_bool(walk, &wish->hold);
    walk_bool(walk, &wish->force);
    walk_bool(walk, &wish->update_extensions);
    walk_u32(walk, &wish->max_pause_ms);
    if (walk->format >= 4)
        walk_u32(walk, &wish->accepted);
    WALK_ENUM(walk, &wish->target_kind, TARGET_NAME);
    walk_i64(walk, &wish->target_us);
    walk_lsn(walk, &wish->target_lsn);
    walk_text(walk, wish->target_name, sizeof wish->target_name);
    walk_timeline(walk, &wish->timeline);
    walk_bool(walk, &wish->from_delayed);
    walk_text(walk, wish->backup, sizeof wish->backup);
    if (walk->format >= 4) {
        walk_bool(walk, &wish->drill);
        walk_bool(walk, &wish->amcheck);
    }
}

static void walk_point(struct walk *walk, struct wal_point *point)
{
    walk_timeline(walk, &point->timeline);
    walk_lsn(walk, &point->lsn);
}

static void walk_made(struct walk *walk, struct made *made)
{
    walk_u64(walk, &made->id);
    walk_u64(walk, &made->system_identifier);
    walk_u32(walk, &made->major);
    walk_point(walk, &made->base);
    walk_timeline(walk, &made->timeline_seen);
}

void walk_change(struct walk *walk, struct change *change)
{
    walk_u64(walk, &change->at);
    if (change->at == 0)
        return;
    walk_u64(walk, &change->phase_at);
    WALK_ENUM(walk, &change->phase, PHASE_REHEARSED);
    walk_wish(walk, &change->wish);
    walk_i32(walk, &change->maker);
    walk_small(walk, &change->part_count, MEMBERS_MAX);
    walk_token(walk, &change->token);
    walk_bool(walk, &change->sealed);
    walk_point(walk, &change->seal);
    walk_made(walk, &change->made);
    walk_u32(walk, &change->pause_ms);
    walk_i64(walk, &change->last_commit_us);
    walk_i64(walk, &change->since_us);
    if (walk->format >= 4)
        walk_text(walk, change->findings, sizeof change->findings);
    walk_text(walk, change->failure, sizeof change->failure);
    walk_text(walk, change->notes, sizeof change->notes);
}

void walk_generation(struct walk *walk, struct generation *generation)
{
    walk_u32(walk, &generation->no);
    if (generation->no == 0)
        return;
    walk_u64(walk, &generation->change_at);
    walk_wish(walk, &generation->wish);
    walk_made(walk, &generation->made);
    walk_point(walk, &generation->seal);
    walk_token(walk, &generation->token);
    walk_timeline(walk, &generation->timeline_before);
    walk_bool(walk, &generation->chores);
    walk_small(walk, &generation->branch_count, PAST_BRANCHES_MAX);
    for (uint32_t i = 0; i < generation->branch_count; i++) {
        walk_u64(walk, &generation->branches[i].system_identifier);
        walk_timeline(walk, &generation->branches[i].timeline);
        walk_i64(walk, &generation->branches[i].ended_us);
        if (walk->format >= 4)
            walk_lsn(walk, &generation->branches[i].end);
    }
}

void fields_change(struct walk *walk, struct command *command)
{
    struct command_change *change = &command->change;

    WALK_ENUM(walk, &change->step, CHANGE_FINISH);
    walk_u64(walk, &change->phase_at);
    walk_wish(walk, &change->wish);
    walk_i32(walk, &change->maker);
    walk_small(walk, &change->without_count, MEMBERS_MAX);
    for (uint32_t i = 0; i < change->without_count; i++)
        walk_i32(walk, &change->without[i]);
}

void fields_advance(struct walk *walk, struct command *command)
{
    struct command_advance *advance = &command->advance;

    WALK_ENUM(walk, &advance->step, ADVANCE_GIVE_UP);
    walk_u64(walk, &advance->phase_at);
    walk_token(walk, &advance->token);
    walk_u64(walk, &advance->stopped_start_no);
    walk_point(walk, &advance->seal);
    walk_i32(walk, &advance->first);
    walk_requirement(walk, &advance->requirement);
    walk_text(walk, advance->reason, sizeof advance->reason);
}

void fields_part(struct walk *walk, struct command *command)
{
    struct command_part *part = &command->part;

    WALK_ENUM(walk, &part->task, WORK_FINISH);
    walk_u64(walk, &part->step);
    walk_bool(walk, &part->failed);
    walk_text(walk, part->result.text, sizeof part->result.text);
    if (walk->format >= 4)
        walk_text(walk, part->result.refusals, sizeof part->result.refusals);
    walk_made(walk, &part->result.made);
    walk_u32(walk, &part->result.pause_ms);
    walk_i64(walk, &part->result.last_commit_us);
    walk_bool(walk, &part->result.has_candidate);
    walk_text(walk, part->result.notes, sizeof part->result.notes);
}
