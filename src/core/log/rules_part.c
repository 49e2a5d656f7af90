/* rules_part.c - PART: a data node says how a task of a change has ended. See change.h and core/data/work.h. */
#include "core/log/compatibility.h"
#include "core/log/generation.h"
#include "core/log/rules.h"

#include "base/text.h"

#define TIMELINE_MOST 100000000 /* of a backup: it leaves numbers for later elections */

static void part_explain(const struct member *member, char text[TEXT_SIZE])
{
    (void)text_print(text, TEXT_SIZE, "on %s: %s", member->name, member->part.failure);
}

/* All nodes are heard first, so that the operator learns of all refusals at once. */
static void part_end_checks(struct cluster *cluster, const struct command *command)
{
    struct change *change = &cluster->change;
    char text[TEXT_SIZE] = "";

    if (change_find_unchecked(cluster))
        return;
    if (change->wish.max_pause_ms != 0 && change->pause_ms > change->wish.max_pause_ms)
        (void)text_print(text, sizeof text,
                         "writes would pause for about %" PRIu32 " s, and %" PRIu32 " s are allowed: raise --max-pause",
                         (change->pause_ms + 999) / 1000, change->wish.max_pause_ms / 1000);
    for (uint32_t i = cluster->member_count; i-- > 0;)
        if (cluster->members[i].part.work == PART_FAILED)
            part_explain(&cluster->members[i], text);
    if (text[0])
        rules_change_cancel(cluster, command, text);
    else if (change->wish.dry_run)
        rules_change_end(cluster, PHASE_REHEARSED);
    else
        rules_change_enter(cluster, PHASE_CHECKING);
}

/* A drill that finds no backups to test leaves no result. Once a drill has passed, it fails instead, because
 * the backups have disappeared. */
static bool part_is_untested(const struct cluster *cluster, const struct command_part *part)
{
    return !compatibility_fails_without_backup(cluster) && wish_is_drill(&cluster->change.wish) &&
           part->result.refusals[0] && cluster->drills.proved_us == 0;
}

static bool part_is_due(const struct cluster *cluster, const struct member *member, const struct command_part *part)
{
    const struct change *change = &cluster->change;
    bool maker = member->node_id == change->maker;

    if (part->step != change->phase_at || !part_takes_part(&member->part))
        return false;
    switch (part->task) {
    case WORK_CHECK:
        return change->phase == PHASE_CHECKING && member->part.work == PART_ASKED;
    case WORK_FETCH:
        return change->phase == PHASE_FETCHING && maker;
    case WORK_MAKE:
        return change->phase == PHASE_MAKING && maker;
    default:
        return change->phase == PHASE_BUILDING && member->part.work != PART_BUILT;
    }
}

/* They are the last word before COMMIT, so the earlier notes make room. */
static void part_add_notes(struct change *change, const char *notes)
{
    size_t needed = strlen(notes) + sizeof "\n\n";

    change->notes[needed < sizeof change->notes ? sizeof change->notes - needed : 0] = '\0';
    (void)text_append(change->notes, sizeof change->notes, "\n\n");
    (void)text_append(change->notes, sizeof change->notes, notes);
}

/* A line that does not fit is left out. The node's first refusal is in its part as well. */
static void part_add_findings(struct change *change, const struct member *member, char mark, const char *lines)
{
    char text[3 * TEXT_SIZE];

    for (const char *line = lines; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        size_t length =
            text_print(text, sizeof text - 1, "%con %s: %.*s", mark, member->name, (int)strcspn(line, "\n"), line);
        (void)text_copy(text + length, sizeof text - length, "\n");
        if (strlen(change->findings) + length + 1 < sizeof change->findings)
            (void)text_append(change->findings, sizeof change->findings, text);
    }
}

static enum apply_result part_of_change(struct cluster *cluster, const struct command *command, struct member *member,
                                        char *reason)
{
    const struct command_part *part = &command->part;
    const struct made *made = &part->result.made;
    struct change *change = &cluster->change;
    char text[TEXT_SIZE];

    if (part->task == WORK_MAKE && !part->failed &&
        (made->id == 0 || made->system_identifier == 0 || made->base.timeline.no == 0 ||
         made->base.timeline.no > TIMELINE_MOST))
        return rules_refuse(reason, "the candidate has no identity, or no end of WAL");
    if (member->node_id == change->maker && part->task <= WORK_FETCH) {
        (void)text_copy(change->notes, sizeof change->notes, part->result.notes);
        change->pause_ms = part->result.pause_ms;
        change->last_commit_us = part->result.last_commit_us;
    } else if (part->task == WORK_MAKE && change->wish.kind == CHANGE_RESTORE && part->result.notes[0]) {
        part_add_notes(change, part->result.notes);
    }
    if (cluster->format >= 4 && change->wish.kind == CHANGE_UPGRADE) {
        if (part->failed)
            part_add_findings(change, member, FINDING_REFUSES,
                              part->result.refusals[0] ? part->result.refusals : part->result.text);
        if (member->node_id != change->maker || part->task != WORK_CHECK)
            part_add_findings(change, member, FINDING_WARNS, part->result.notes);
    }
    member->part.work = part->failed ? PART_FAILED : part->task <= WORK_FETCH ? PART_CHECKED : PART_BUILT;
    (void)text_copy(member->part.failure, sizeof member->part.failure, part->failed ? part->result.text : "");
    if (part->task == WORK_CHECK) {
        part_end_checks(cluster, command);
    } else if (part->failed) {
        part_explain(member, text);
        if (part_is_untested(cluster, part))
            rules_change_cancel(cluster, command, text);
        else
            rules_change_give_up(cluster, command, text);
    } else if (change_only_tries(cluster, &change->wish)) {
        rules_change_judge_drill(cluster, command, NULL);
        rules_change_end(cluster, PHASE_REHEARSED);
    } else if (part->task == WORK_FETCH) {
        rules_change_enter(cluster, PHASE_HELD);
    } else if (part->task == WORK_MAKE || !change_find_unbuilt(cluster)) {
        change->made = part->task == WORK_MAKE ? *made : change->made;
        rules_change_enter(cluster, PHASE_BUILDING);
    }
    return APPLY_OK;
}

/* The operator's word for the change is also the word for the clone: the old data is kept. */
static void part_switch(struct cluster *cluster, const struct command *command, struct member *member)
{
    bool whole = member->part.data == DATA_TO_SWITCH && command->part.result.has_candidate;

    member->part.data = DATA_UNSETTLED;
    if (whole)
        return;
    member->part.parcel = false;
    member->directory = (struct directory_id){ 0 };
    if (reinit_clones(&member->reinit))
        return;
    member->reinit = (struct reinit){ .at = cluster->version, .task = REINIT_CLONE, .step = REINIT_ORDERED };
    rules_record(cluster, command, member->node_id, RECORD_REINIT, "%s has missed the %s, and is %s",
                 rules_node(cluster, member->node_id).text, change_kind_name(cluster->generation.wish.kind),
                 rules_wording(cluster, "cloned anew", "rebuilt"));
}

/* These tasks are repeated until they succeed. False: this one is not due. */
static bool part_of_generation(struct cluster *cluster, const struct command *command, struct member *member)
{
    enum work_task task = command->part.task;
    struct part *part = &member->part;

    if (task == WORK_BUILD && part->data == DATA_LATE) {
        part->data = DATA_TO_SWITCH;
        member->directory = change_directory(cluster, cluster->generation.change_at, member);
    } else if (task == WORK_SWITCH && part_is_behind(part)) {
        part_switch(cluster, command, member);
    } else if (task == WORK_SETTLE && part->data == DATA_UNSETTLED) {
        part->data = DATA_PRESENT;
    } else if (task == WORK_CHORES && cluster->generation.chores) {
        cluster->generation.chores = false;
    } else if (task == WORK_FINISH && part->old == OLD_TO_REMOVE) {
        part->old = OLD_NONE;
    } else {
        return false;
    }
    return true;
}

enum apply_result rules_part(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_part *part = &command->part;
    struct member *member = rules_member(cluster, cluster_member_by_raft(cluster, command->raft_id)->node_id);

    if (part->task >= WORK_CHECK && part->task <= WORK_BUILD && part_is_due(cluster, member, part))
        return part_of_change(cluster, command, member, reason);
    if (part->failed || member->kind != NODE_DATA)
        return APPLY_NOTHING;
    if (part->task == WORK_DISCARD && member->part.work >= PART_DISCARD && part->step == cluster->change.phase_at) {
        member->part.work = PART_NONE;
        return APPLY_OK;
    }
    return part->step == cluster->generation.change_at && part_of_generation(cluster, command, member) ? APPLY_OK
                                                                                                       : APPLY_NOTHING;
}
