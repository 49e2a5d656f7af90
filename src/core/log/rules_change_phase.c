/*
 * rules_change_phase.c - moves an upgrade or a restore to another phase, or ends it. The rules of several commands do
 * that. See change.h.
 */
#include "core/log/generation.h"
#include "core/log/rules.h"

void rules_change_enter(struct cluster *cluster, enum change_phase phase)
{
    cluster->change.phase = phase;
    cluster->change.phase_at = cluster->version;
}

void rules_change_record(struct cluster *cluster, const struct command *command, bool successful, const char *what,
                         const char *detail)
{
    enum change_kind kind = cluster->change.wish.kind;

    rules_record(cluster, command, 0, kind == CHANGE_UPGRADE ? RECORD_UPGRADE : RECORD_RESTORE, "the %s %s%s%s",
                 change_kind_name(kind), what, detail[0] ? ": " : "", detail);
    rules_last_record(cluster)->successful = successful;
}

void rules_change_end(struct cluster *cluster, enum change_phase phase)
{
    struct change *change = &cluster->change;
    bool shared = change->sealed && change->wish.kind == CHANGE_UPGRADE;

    assert(change_is_open(change) && phase != PHASE_COMMITTED);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (part_takes_part(&cluster->members[i].part))
            cluster->members[i].part.work = shared ? PART_UNDO : PART_DISCARD;
    change->sealed = false;
    rules_change_enter(cluster, phase);
}

void rules_change_cancel(struct cluster *cluster, const struct command *command, const char *why)
{
    if (!change_is_open(&cluster->change))
        return;
    (void)text_copy(cluster->change.failure, sizeof cluster->change.failure, why);
    rules_change_end(cluster, PHASE_CANCELED);
    if (!cluster->change.wish.dry_run && !wish_is_drill(&cluster->change.wish))
        rules_change_record(cluster, command, false, rules_wording(cluster, "is called off", "is canceled"), why);
}

void rules_change_judge_drill(struct cluster *cluster, const struct command *command, const char *failure)
{
    const struct change *change = &cluster->change;
    struct drills *drills = &cluster->drills;

    if (!wish_is_drill(&change->wish))
        return;
    drills->ended_us = command->wall_us;
    drills->node_id = change->maker;
    (void)text_copy(drills->failure, sizeof drills->failure, !failure ? "" : failure[0] ? failure : "no reason");
    rules_record(cluster, command, change->maker, RECORD_RESTORE_DRILL, "the restore %s has %s%s",
                 rules_wording(cluster, "drill", "test"), failure ? "failed: " : "passed", drills->failure);
    rules_last_record(cluster)->successful = !failure;
    if (failure)
        return;
    drills->proved_us = command->wall_us;
    drills->took_us = command->wall_us > change->since_us && change->since_us >= 0 /* they are of two hosts */
                          ? command->wall_us - change->since_us
                          : 0;
    drills->reached = command->part.result.made.base.lsn;
}

/* A restore has taken hours to fetch its copy, so it keeps that, and waits for the operator again. */
void rules_change_give_up(struct cluster *cluster, const struct command *command, const char *why)
{
    struct change *change = &cluster->change;
    const struct member *maker = cluster_member(cluster, change->maker);

    if (change->wish.kind == CHANGE_UPGRADE || change->phase_at == change->at || !maker ||
        !part_takes_part(&maker->part)) {
        rules_change_judge_drill(cluster, command, why);
        rules_change_cancel(cluster, command, why);
        return;
    }
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct part *part = &cluster->members[i].part;
        if (&cluster->members[i] != maker && part_takes_part(part))
            part->work = PART_ASKED;
        else if (&cluster->members[i] == maker)
            part->work = change->phase == PHASE_FETCHING ? PART_FAILED : PART_CHECKED;
    }
    (void)text_copy(change->failure, sizeof change->failure, why);
    change->part_count = change_count_parts(cluster);
    change->made = (struct made){ 0 };
    char *of_make = strstr(change->notes, "\n\n");
    if (of_make)
        memset(of_make + 1, 0, strlen(of_make + 1));
    change->sealed = false;
    rules_change_enter(cluster, PHASE_HELD);
    rules_change_record(cluster, command, false, "waits for the operator again", why);
}

void rules_change_disturb(struct cluster *cluster, const struct command *command, const char *why)
{
    bool restore = cluster->change.wish.kind == CHANGE_RESTORE;

    /* A restore needs no clean stop, so it goes on under any fence. */
    if (cluster->change.phase != PHASE_STOPPING || (restore && command->kind == COMMAND_FENCE))
        return;
    if (restore && command->kind == COMMAND_ELECT)
        rules_change_enter(cluster, PHASE_BUILDING);
    else
        rules_change_give_up(cluster, command, why);
}
