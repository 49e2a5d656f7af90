/* switchover_warnings.c - what a switchover would change for clients and for the other nodes. See switchover.h. */
#include "control/switchover.h"

#include "base/path.h"
#include "base/shell.h"
#include "base/text_list.h"
#include "control/unfit.h"
#include "core/node/report/wal_report.h"
#include "view/notes.h"

#define SLOT_NAMES_SIZE 1024 /* in a warning */

/* Says whether an absent standby can catch up later, by its last report and the WAL that the other members have. */
static void switchover_warn_of_absent(struct request *request, const struct assessment *members,
                                      const struct assessed *absent)
{
    const struct member *member = absent->member;
    const struct lsn end = absent->last ? lsn_max(absent->last->end, absent->last->stored.end) : (struct lsn){ 0 };
    bool known = end.at != 0;

    for (uint32_t i = 0; i < members->count; i++) {
        const struct report *report = members->members[i].report;
        if (!report || members->members[i].member->kind != NODE_DATA)
            continue;
        known = known && report->wal.whole_from.at != 0;
        if (report->wal.whole_from.at == 0 || report->wal.whole_from.at > end.at ||
            !(members->members[i].primary || report->receiver_streaming))
            continue;
        request_tell(
            request, "WARNING",
            "node \"%s\" (ID: %d) is not reachable: it follows the new primary when it is back. Node \"%s\" has "
            "the WAL that it needs",
            member->name, member->node_id, members->members[i].member->name);
        return;
    }
    request_tell(request, "WARNING",
                 "node \"%s\" (ID: %d) is not reachable, and %s. If restore_command does not deliver that WAL either, "
                 "the node needs a clone when it is back: run \"rmctl node reinit %s\" then",
                 member->name, member->node_id,
                 known ? "no other node has the WAL from its last known position on"
                       : "the other nodes may lack WAL that it needs",
                 shell_word(member->name).text);
}

/* The other standbys follow the new primary as soon as they can. The switchover does not depend on them. */
static void switchover_warn_of_others(struct request *request, const struct sight *sight, const struct member *from,
                                      const struct member *to)
{
    for (uint32_t i = 0; i < sight->members->count; i++) {
        const struct assessed *other = &sight->members->members[i];
        if (other->member != from && other->member != to && other->member->kind == NODE_DATA && !other->report)
            switchover_warn_of_absent(request, sight->members, other);
    }
}

/* A load balancer finds the new primary only by its HTTP port. */
static void switchover_warn_of_http(struct request *request, const struct sight *sight, const struct member *to)
{
    const struct report *report = assessment_report(sight->members, to->node_id);

    for (uint32_t i = 0; report && i < report->problems.count; i++) {
        const struct problem *problem = &report->problems.list[i];
        if (problem->name == PROBLEM_HTTP_UNPROTECTED || problem->name == PROBLEM_HTTP_CERTIFICATE ||
            problem->name == PROBLEM_HTTP_FAILS)
            request_tell(request, "WARNING", "load balancers may not find the new primary. Node \"%s\" says: %s",
                         to->name, problem->text);
    }
}

/* Hosts may differ on purpose, so this is no condition. other_id: the node at the other end of the switchover. */
static void switchover_warn_of_differences(struct request *request, const struct sight *sight,
                                           const struct member *member, int32_t other_id)
{
    const struct report *report = assessment_report(sight->members, member->node_id);
    const struct report *primary = assessment_report(sight->members, sight->applied->primary.node_id);
    bool restarts = primary && primary->restart_need != RESTART_NOT_NEEDED;
    char named[NOTE_SIZE];

    for (uint32_t i = 0; report && i < report->problems.count; i++) {
        const struct problem *problem = &report->problems.list[i];
        if ((problem->node_id != other_id && problem->node_id != 0) || problem->name == PROBLEM_RUNNING_WORK)
            continue;
        /* Settings differ until both have restarted, which this switchover is about to do. */
        if (problem->kind == PROBLEM_KIND_NOTE && problem->node_id != 0 && restarts)
            continue;
        if (problem->kind == PROBLEM_KIND_UNLIKE || problem->kind == PROBLEM_KIND_NOTE)
            request_tell(request, problem->kind == PROBLEM_KIND_NOTE ? "NOTICE" : "WARNING", "node \"%s\" says: %s",
                         member->name, notes_name_node(problem->text, member->name, named));
        if (problem->kind == PROBLEM_KIND_HBA)
            request_tell(request, "WARNING", "applications may be refused after the switchover. Node \"%s\" says: %s",
                         member->name, notes_name_node(problem->text, member->name, named));
    }
}

/*
 * Running work is no condition, because a switchover also runs unattended. The old primary pauses the clients of a
 * PgBouncer, and the new one leads them to itself.
 */
static void switchover_warn_of_clients(struct request *request, const struct sight *sight, const struct member *member)
{
    const struct report *report = assessment_report(sight->members, member->node_id);

    for (uint32_t i = 0; report && i < report->problems.count; i++) {
        const struct problem *problem = &report->problems.list[i];
        if (problem->name == PROBLEM_RUNNING_WORK)
            request_tell(request, "WARNING", "on node \"%s\", the switchover ends %s", member->name, problem->text);
        if (problem->kind == PROBLEM_KIND_POOLER)
            request_tell(request, "WARNING", "clients may get errors. Node \"%s\" has a problem with %s", member->name,
                         problem->text);
    }
    if (report && report->problems.unlisted > 0)
        request_tell(request, "WARNING", "node \"%s\" has more to report (%" PRIu32 ") than these warnings show",
                     member->name, report->problems.unlisted);
}

static void switchover_warn_of_slots(struct request *request, const struct member *from, const struct member *to)
{
    const struct report *primary = request_report(request, from->node_id);
    const struct report *target = request_report(request, to->node_id);
    char names[SLOT_NAMES_SIZE] = "";

    if (!primary || !target || target->pg_from_files)
        return;
    for (const struct reported_slot *slot = primary->wal.slots; slot < primary->wal.slots + primary->wal.slot_count;
         slot++) {
        if (slot->logical && wal_report_lacks_slot(target, slot))
            text_list_add(names, sizeof names, "%s", slot->name);
    }
    if (primary->wal.more_logical || target->wal.more_logical)
        request_tell(request, "WARNING",
                     "there are more logical slots than node \"%s\" can report, and one without a copy there would be "
                     "lost. Upgrade raftmgr on all hosts first, and keep at most %d slots",
                     target->wal.more_logical ? to->name : from->name, LOGICAL_SLOTS_MAX);
    if (!names[0] && !primary->lost_slot[0])
        return;
    request_tell(request, "WARNING",
                 "logical slots are left behind, since node \"%s\" has no copy of them: %s. Their consumers have "
                 "to be initialized again, unless \"rmctl status\" then offers a switchover back",
                 to->name, names[0] ? names : primary->lost_slot);
}

void switchover_warn(struct request *request, const struct sight *sight, const struct member *from,
                     const struct member *to)
{
    switchover_warn_of_others(request, sight, from, to);
    switchover_warn_of_slots(request, from, to);
    switchover_warn_of_clients(request, sight, from);
    switchover_warn_of_clients(request, sight, to);
    switchover_warn_of_http(request, sight, to);
    switchover_warn_of_differences(request, sight, from, to->node_id);
    switchover_warn_of_differences(request, sight, to, from->node_id);
    unfit_warn(request, to, request_report(request, to->node_id));
}
