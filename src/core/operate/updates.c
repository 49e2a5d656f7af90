/* updates.c - see updates.h. */
#include "core/operate/updates.h"

#include "base/text.h"
#include "core/log/generation.h"

#define TIMEOUT_S 120
#define DOUBLINGS_MAX 7

static bool updates_cover_binaries(const struct cluster *cluster, const struct report *report)
{
    return report->binaries == BINARIES_INCOMPATIBLE ||
           (report->binaries == BINARIES_UPDATED && cluster->policy.restart_after_update == UPDATE_RESTART_ALWAYS);
}

bool updates_cover(const struct cluster *cluster, const struct report *report)
{
    if (!report || cluster->pause != PAUSE_OFF || cluster->policy.restart_after_update == UPDATE_RESTART_OFF)
        return false;
    return updates_cover_binaries(cluster, report) || problems_named(&report->problems, PROBLEM_MODULE_OUTDATED) ||
           (report->module == MODULE_PENDING && report->restart_need != RESTART_NOT_NEEDED);
}

static bool updates_server_runs(const struct report *report)
{
    return report->pg_state == PG_PRIMARY || report->pg_state == PG_STANDBY;
}

/* This standby has lost its replication connection, and may be unable to open another one. */
static bool updates_is_stranded(const struct report *report)
{
    return report->binaries == BINARIES_INCOMPATIBLE && report->pg_state == PG_STANDBY && !report_receives(report);
}

/* A backup can be repeated, but commits may depend on a stranded standby. */
int64_t updates_backup_limit_us(const struct cluster *cluster, const struct report *report)
{
    if (!updates_cover(cluster, report) || updates_is_stranded(report))
        return 0;
    return report->binaries == BINARIES_INCOMPATIBLE ? UPDATES_BACKUP_BROKEN_US : UPDATES_BACKUP_US;
}

/* A stranded standby goes first. A standby that still works does not hold up a broken primary. */
static int updates_urgency(const struct cluster *cluster, const struct report *report)
{
    const int need = updates_cover_binaries(cluster, report) ? (int)report->binaries : 0;

    return 2 * need + (report->pg_state == PG_STANDBY) + updates_is_stranded(report);
}

const struct assessed *updates_find_next(const struct cluster *cluster, const struct assessment *members)
{
    const struct assessed *next = NULL;

    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (updates_cover(cluster, row->report) && updates_server_runs(row->report) &&
            (row->report->trouble == TROUBLE_NONE || row->report->trouble == TROUBLE_UNHEARD) &&
            (!next || updates_urgency(cluster, row->report) > updates_urgency(cluster, next->report)))
            next = row;
    return next;
}

static bool updates_is_data_node(const struct assessed *row)
{
    return row->member->kind == NODE_DATA && row->member->registered;
}

/*
 * Checks that the other data nodes stream, unless the restart is overdue. A server that is down on a running host
 * always stops the restarts, because the new binaries may be the reason.
 */
static bool updates_can_spare(const struct assessment *members, const struct assessed *next, bool overdue)
{
    for (const struct assessed *row = members->members; row < members->members + members->count; row++) {
        const struct report *report = row->report;
        if (row == next || !updates_is_data_node(row))
            continue;
        if (report && !updates_server_runs(report) && report->pg_state != PG_ABSENT && report->acting != ACT_CLONE)
            return false;
        if (!overdue && !(report && (report->pg_state == PG_PRIMARY || report_receives(report))))
            return false;
    }
    return true;
}

static bool updates_are_held(const struct sight *sight, int64_t wall_us)
{
    const struct cluster *cluster = sight->applied;

    for (uint32_t i = 0; i < cluster->schedule.count; i++)
        if (cluster->schedule.jobs[i].runner != 0 || cluster->schedule.jobs[i].at_us <= wall_us + UPDATES_PATIENCE_US)
            return true;
    return !sight->raft->leader || !sight->node->hello || cluster->operation.kind != OPERATION_NONE ||
           (change_is_open(&cluster->change) && !change_only_tries(cluster, &cluster->change.wish));
}

/* Returns for how long the next attempt for this server has been due; negative: it is not due yet. */
static int64_t updates_due_us(struct updates_memory *memory, const struct assessed *next, int64_t now_us)
{
    if (memory->node_id != next->member->node_id || memory->started_us != next->report->server_started_us)
        *memory = (struct updates_memory){ .node_id = next->member->node_id,
                                           .started_us = next->report->server_started_us,
                                           .upgraded_us = memory->upgraded_us,
                                           .member_count = memory->member_count,
                                           .backups_us = memory->backups_us };
    if (memory->since_us == 0)
        memory->since_us = now_us;
    return now_us - memory->since_us -
           (memory->attempts == 0 ? UPDATES_SETTLE_US : UPDATES_RETRY_US << (memory->attempts - 1));
}

/* Returns whether a node has joined, or a restart is scheduled. The jobs of this file are due when they are added. */
static bool updates_operator_is_at_work(struct updates_memory *memory, const struct cluster *cluster, int64_t wall_us)
{
    const bool has_grown = cluster->member_count > memory->member_count;

    memory->member_count = cluster->member_count;
    for (uint32_t i = 0; i < cluster->schedule.count; i++)
        if (cluster->schedule.jobs[i].kind != JOB_SWITCHOVER && cluster->schedule.jobs[i].at_us > wall_us)
            return true;
    return has_grown;
}

/* Its host may be the last one to be upgraded. */
static bool updates_node_is_silent(const struct assessment *members)
{
    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (updates_is_data_node(row) && !row->report)
            return true;
    return false;
}

/* A restart could replace a working module by none, as it may have done on another node. */
static bool updates_module_would_harm(const struct assessment *members, const struct report *next)
{
    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (next->module == MODULE_ON && updates_is_data_node(row) && row->report &&
            row->report->module == MODULE_FAILED)
            return true;
    return false;
}

/* last_us: when the turn before has waited too; 0: it has not. */
static bool updates_await_backup(struct updates_memory *memory, const struct sight *sight, const struct report *report,
                                 int64_t last_us)
{
    if (!problems_named(&report->problems, PROBLEM_RESTART_AWAITS_BACKUP))
        return false;
    memory->backups_us += last_us != 0 ? sight->now_us - last_us : 0;
    memory->backup_at_us = sight->now_us;
    return memory->backups_us < updates_backup_limit_us(sight->applied, report);
}

/* The operator gets time to check an upgrade or a migration, and to go back or choose the moment. */
static bool updates_await_operator(struct updates_memory *memory, const struct sight *sight, int64_t wall_us,
                                   const struct report *report)
{
    if (updates_operator_is_at_work(memory, sight->applied, wall_us) || !sight_has_one_release(sight, report) ||
        updates_node_is_silent(sight->members))
        memory->upgraded_us = 0;
    else if (memory->upgraded_us == 0)
        memory->upgraded_us = sight->now_us;
    return memory->upgraded_us == 0 || sight->now_us - memory->upgraded_us < UPDATES_MODULE_US;
}

bool updates_decide(struct updates_memory *memory, const struct sight *sight, int64_t wall_us,
                    struct command_schedule *ret_add)
{
    const struct assessed *next = updates_find_next(sight->applied, sight->members);
    const bool for_module = next && !updates_cover_binaries(sight->applied, next->report);
    const int64_t backup_at_us = memory->backup_at_us;

    memory->backup_at_us = 0;
    if (!next || (for_module && updates_await_operator(memory, sight, wall_us, next->report)) ||
        (for_module && updates_module_would_harm(sight->members, next->report)) || updates_are_held(sight, wall_us)) {
        memory->since_us = 0;
        return false;
    }
    int64_t due_us = updates_due_us(memory, next, sight->now_us);
    bool broken = next->report->binaries == BINARIES_INCOMPATIBLE;
    bool overdue = broken && due_us >= UPDATES_PATIENCE_US;
    if (due_us < 0 || !(updates_is_stranded(next->report) || updates_can_spare(sight->members, next, overdue)) ||
        updates_await_backup(memory, sight, next->report, backup_at_us))
        return false;
    *ret_add = (struct command_schedule){
        .step = SCHEDULE_ADD,
        .version = sight->applied->schedule.version,
        .job = { .kind = JOB_RESTART, .node_id = next->member->node_id, .at_us = wall_us, .timeout_s = TIMEOUT_S }
    };
    if (for_module)
        (void)text_print(ret_add->text, sizeof ret_add->text, "now, to load the fence module of this release on %s",
                         next->member->name);
    else
        (void)text_print(ret_add->text, sizeof ret_add->text, "now, because PostgreSQL was updated on %s%s",
                         next->member->name, broken ? " and cannot load its libraries" : "");
    memory->attempts += memory->attempts <= DOUBLINGS_MAX;
    memory->since_us = 0;
    return true;
}
