/*
 * overview_outlook.c - the operation in progress, and the candidates for the next election. See overview.h.
 *
 * What an operation waits for is computed from the Raft leader's decision, see status_plan().
 */
#include "view/parts.h"

#include "core/host/warmth.h"

#include "base/shell.h"
#include "base/text.h"
#include "view/change.h"
#include "view/source_view.h"

/* -- operation ---------------------------------------------------------------------------------------------------- */

/* The reason why the operation waits, as a sentence. */
static void outlook_waiting_text(const struct status_facts *facts, const struct leader_plan *plan, char *ret_text)
{
    const struct manager *manager = facts->manager;
    int64_t over_us =
        lease_voter_over_at(manager_snapshot(manager).voter, manager_snapshot(manager).cluster) - facts->now_us;

    if (plan->why == WHY_WRITER_LIVE && over_us > 0)
        (void)text_print(ret_text, NOTE_SIZE, "%s (%s left)", why_text(plan->why), status_duration(over_us).text);
    else if (plan->waiting[0])
        (void)text_print(ret_text, NOTE_SIZE, "%s (%s)", why_text(plan->why), plan->waiting);
    else
        (void)text_print(ret_text, NOTE_SIZE, "%s", why_text(plan->why));
}

/* Describes one member: its report, or what is missing from it. */
static void say_member(struct notes *list, const struct status_facts *facts, const struct member *member,
                       const struct leader_plan *plan)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct report *report = status_fresh(facts, member);
    uint32_t index = (uint32_t)(member - cluster->members);
    int64_t age_us = 0;
    char named[NOTE_SIZE];

    if (!report) {
        if (status_report(facts, member, &age_us))
            notes_explain(list, "%s has not answered for %s: check its host and its raftmgrd", member->name,
                          status_duration(age_us).text);
        else
            notes_explain(list, "%s has not answered yet: check its host and its raftmgrd", member->name);
        return;
    }
    bool answers = token_is(report->fence.token, cluster->token);
    if (answers && report->fence.stopped)
        notes_explain(list, "%s has stopped", member->name);
    if (answers && report->fence.data)
        notes_explain(list, "%s has reported %" PRIX64 "/%" PRIX64 " on timeline %" PRIu32, member->name,
                      report->fence.end.at >> 32, report->fence.end.at & UINT32_MAX, report->fence.timeline.no);
    else if (member->kind == NODE_DATA && plan->ranked)
        notes_explain(list, "%s %s (%s)", member->name, verdict_text(plan->ranking.verdicts[index]),
                      notes_name_node(report->waiting, member->name, named));
    if (plan->ranked && plan->ranking.verdicts[index] == VERDICT_LAG_LIMIT)
        notes_explain(list, "%s %s", member->name, verdict_text(VERDICT_LAG_LIMIT));
    if (plan->ranked && plan->ranking.verdicts[index] == VERDICT_WRONG_RESULTS && fitness_find_bar(report))
        notes_explain(list, "%s %s, so only an operator can promote it", member->name,
                      fitness_find_bar(report)->phrase);
    if (report->comparison.suspect && member->node_id == cluster->primary.node_id)
        notes_explain(list,
                      "%s has run without raftmgrd, and its WAL cannot be compared. A synchronous standby has all "
                      "acknowledged commits, "
                      "but nothing that was written by hand. Run \"rmctl standby promote\" on the node whose data you "
                      "want to keep",
                      member->name);
    else if (plan->ranked && plan->ranking.verdicts[index] == VERDICT_DAMAGED)
        notes_explain(list, "%s %s, so it may lack acknowledged commits", member->name, verdict_text(VERDICT_DAMAGED));
    if (member->voter && cluster_fenced(cluster) && !(answers && report->fence.grants_over))
        notes_explain(list, "the old primary may still have a lease from %s", member->name);
}

struct electable {
    const char *setting, *value;
};

/* The setting that keeps this member from being elected, with a value that does not; NULL: it is none of these. */
static struct electable outlook_permit(const struct member *member)
{
    switch (member ? member_may_be_elected(member) : VERDICT_SILENT) {
    case VERDICT_PRIORITY:
        return (struct electable){ "priority", "100" };
    case VERDICT_MANUAL:
        return (struct electable){ "failover", "automatic" };
    case VERDICT_DELAYED:
        return (struct electable){ "recovery_min_apply_delay", "0" };
    default:
        return (struct electable){ NULL, NULL };
    }
}

/*
 * The most advanced standby may not become primary, and no other node can copy its WAL. A server that was stopped to
 * read its end of WAL cannot send any (core/node/steps/closed.c). So the failover waits for the operator (G6).
 */
static void say_barred_standby(struct notes *list, const struct status_facts *facts, const struct leader_plan *plan)
{
    const struct member *furthest = cluster_member(status_cluster(facts), plan->ranking.furthest);
    const struct report *report = status_fresh(facts, furthest);
    const struct electable permit = outlook_permit(furthest);

    if (plan->why != WHY_COPY_WAL_FIRST || !permit.setting ||
        (plan->fetch.node_id != 0 && report && report->pg_state == PG_STANDBY))
        return;
    notes_explain(list,
                  "no other node can copy the WAL of %s; to let it become primary, run \"rmctl member set %s %s %s\"",
                  furthest->name, shell_word(furthest->name).text, shell_word(permit.setting).text,
                  shell_word(permit.value).text);
    if (furthest->replication.apply_delay_ms == 0)
        notes_explain(list, "or, for this failover only, run \"rmctl standby promote\" on the standby of your choice");
}

/* Returns whether no standby may be elected, and one of them only because it would give wrong results. */
static bool outlook_has_only_unfit(const struct cluster *cluster, const struct leader_plan *plan)
{
    bool unfit = false;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (plan->members.members[i].verdict == VERDICT_READY && !plan->members.members[i].primary)
            return false;
        unfit = unfit || plan->ranking.verdicts[i] == VERDICT_WRONG_RESULTS;
    }
    return unfit && plan->why == WHY_COPY_WAL_FIRST;
}

/* The node answers, but its data will not let the election go on. */
static bool outlook_has_lost_data(const struct report *report, enum verdict verdict)
{
    return report->pg_state == PG_ABSENT || report->wal_check.broken || report->wal_check.unstartable ||
           report->comparison.fragile || verdict == VERDICT_DAMAGED;
}

/* No node has reported, so there is no loss to accept yet. Returns true if a node could report after pg_resetwal. */
static bool say_last_resort(struct notes *list, const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct member *broken = NULL;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        if (!report || cluster->members[i].kind != NODE_DATA || report->pg_state == PG_ABSENT)
            continue;
        if (!report->wal_check.broken)
            return false;
        broken = &cluster->members[i];
    }
    if (broken)
        notes_explain(list,
                      "%s cannot start without its WAL. If no other node and no backup has that, see \"Start the last "
                      "copy\" in the manual's page on emergencies",
                      broken->name);
    return broken != NULL;
}

/* No node can start with its data. A volume that is only not mounted is no reason for a restore. */
static void say_restore(struct notes *list, const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct change *last = &cluster->change;
    const struct member *maker = cluster_member(cluster, last->maker);

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        if (report && problems_named(&report->problems, PROBLEM_VOLUME_MISSING)) {
            notes_explain(list, "%s lacks a volume. Restore a backup only if that volume is lost",
                          cluster->members[i].name);
            return;
        }
    }
    if (last->wish.kind == CHANGE_RESTORE && last->phase == PHASE_CANCELED &&
        last->since_us >= cluster->operation.since_us && maker && maker->part.failure[0])
        notes_explain(list, "a restore has failed on %s, so correct the cause before you repeat it: %s", maker->name,
                      maker->part.failure);
    else if (status_isolated_us(facts) == 0)
        notes_advise(list, PROBLEM_NONE, advice_anywhere("rmctl restore --to latest"),
                     "if the data of all nodes is lost, run");
}

/* A missing node may never come back. Suggests the commands by which an operator can confirm this (G6). */
static void say_ways_out(struct notes *list, const struct status_facts *facts, const struct leader_plan *plan)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct member *from = cluster_member(cluster, cluster->primary.node_id);
    bool away = false, has_data = false;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        away = away || (cluster->members[i].kind == NODE_DATA &&
                        (!report || outlook_has_lost_data(report, plan->ranking.verdicts[i])));
        has_data = has_data || (cluster->members[i].kind == NODE_DATA &&
                                (!report || (report->pg_state != PG_ABSENT && !report->wal_check.broken)));
    }
    if (!cluster_fenced(cluster))
        return;
    if (plan->why == WHY_WRITER_LIVE && cluster->pause != PAUSE_OFF && from && !status_fresh(facts, from)) {
        notes_advise(list, PROBLEM_NONE, advice_anywhere("rmctl failover host-off %s", shell_word(from->name).text),
                     "failover was paused, so only %s itself can report that it has stopped; if you are certain that "
                     "its host is off, run",
                     from->name);
        notes_explain(list,
                      "if %s was detached, and its PostgreSQL keeps running, run \"rmctl detach\" on each other node",
                      from->name);
    }
    if (!has_data && !change_is_open(&cluster->change) && !overview_change_pauses(cluster))
        say_restore(list, facts);
    if (say_last_resort(list, facts))
        return;
    if (plan->why == WHY_LESS_THAN_AGREED || plan->wait.kind == WAIT_NOMINEE_BEHIND ||
        (plan->why == WHY_REQUIREMENTS_UNMET && (away || !plan->waiting[0] || plan->wait.kind != WAIT_REPORTS)))
        notes_advise(
            list, PROBLEM_NONE, advice_anywhere("rmctl failover accept-loss"),
            "if the missing nodes are permanently lost, you can accept the loss. To see first what would be lost, run");
}

/* Returns whether it has named a way out. */
static bool outlook_list_reasons(const struct overview *overview, const struct leader_plan *plan, struct notes *list)
{
    const struct status_facts *facts = overview->facts;
    const struct cluster *cluster = overview->cluster;
    const struct requirement *requirement = cluster_requirement(cluster);
    const struct member *from = cluster_member(cluster, cluster->primary.node_id);

    for (uint32_t i = 0; i < cluster->member_count && cluster->change.sealed; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        if (part_takes_part(&cluster->members[i].part))
            notes_explain(list, "%s: %s", cluster->members[i].name,
                          !report                                       ? "does not answer"
                          : report->work[0]                             ? report->work
                          : cluster->members[i].part.work == PART_BUILT ? "is ready"
                                                                        : "waits");
    }
    if (cluster->change.sealed)
        return false;
    if (cluster->operation.reason[0])
        notes_explain(list, "reason: %s", cluster->operation.reason);
    if (cluster_fenced(cluster) && plan->ranked && !plan->ranking.covered && requirement && requirement->k == 0)
        notes_explain(list,
                      "there was no synchronous standby, so only the data directory of %s is sure to have every "
                      "acknowledged commit",
                      from ? from->name : "the old primary");
    for (uint32_t i = 0; i < overview->member_count; i++)
        say_member(list, facts, overview->members[i].member, plan);
    uint32_t reasons = list->count;
    say_barred_standby(list, facts, plan);
    if (outlook_has_only_unfit(cluster, plan))
        notes_explain(list, "no standby is fit: start the old primary, or accept the risk on one of the standbys");
    say_ways_out(list, facts, plan);
    return list->count > reasons;
}

/* The log records when following began, but not when a hold did. The deadline of the hold's wait shows that. */
static int64_t outlook_hold_ms(const struct status_facts *facts, const struct leader_plan *plan)
{
    const struct wait whole = wait_since(WAIT_SOURCE_HELD, &status_cluster(facts)->policy, facts->now_us);

    return plan->wait.kind == WAIT_SOURCE_HELD ? (whole.until_us - plan->wait.until_us) / 1000 : 0;
}

void overview_add_operation(struct overview *overview, const struct leader_plan *plan)
{
    const struct status_facts *facts = overview->facts;
    const struct cluster *cluster = overview->cluster;
    const struct operation *agreed = &cluster->operation;
    bool switchover = agreed->kind == OPERATION_SWITCHOVER;
    bool elected = cluster->primary.phase == PRIMARY_ELECTED && !cluster_fenced(cluster);
    int64_t since_ms = facts->wall_us > agreed->since_us ? (facts->wall_us - agreed->since_us) / 1000 : 0;
    struct overview_operation *operation = &overview->operation;

    if (cluster_is_at_rest(cluster))
        return;
    operation->agreed = agreed;
    operation->kind = source_view_operation(cluster);
    operation->from = strcmp(operation->kind, "promotion") != 0 ? agreed->from : 0;
    operation->phase = elected ? "promoting" : switchover ? "stopping" : "fenced";
    operation->node_id = elected ? cluster->primary.node_id : switchover && !cluster_demotes(cluster) ? agreed->to : 0;
    operation->since_ms = since_ms;
    operation->deadline_ms = switchover && agreed->timeout_ms > since_ms ? agreed->timeout_ms - since_ms : NOT_KNOWN;
    outlook_waiting_text(facts, plan, operation->waiting_for);
    if (cluster_follows(cluster)) {
        operation->since_ms = outlook_hold_ms(facts, plan);
        return;
    }
    bool stuck = outlook_list_reasons(overview, plan, &operation->why) || plan->why == WHY_NO_CANDIDATE;
    operation->needs_operator = plan->why == WHY_CHANGE_HELD || (stuck && plan->wait.kind != WAIT_REPORTS);
}

/* -- candidates --------------------------------------------------------------------------------------------------- */

/* Why the current election does not choose this member; NULL: it can be chosen. */
static const char *election_reason(const struct status_facts *facts, const struct leader_plan *plan,
                                   const struct member *member)
{
    enum verdict verdict = plan->ranking.verdicts[member - manager_snapshot(facts->manager).cluster->members];

    if (!status_fresh(facts, member))
        return "is unreachable";
    if (!plan->ranking.covered && verdict == VERDICT_READY)
        return "is not sure to have every acknowledged commit";
    return verdict == VERDICT_WINNER || verdict == VERDICT_READY ? NULL : verdict_text(verdict);
}

/* This member is elected before the other one. */
static bool outlook_ranks_before(const struct cluster *cluster, const struct leader_plan *plan,
                                 const struct member *left, const struct member *right)
{
    int32_t winner = plan->ranked ? plan->ranking.winner : 0;

    if (winner != 0 && (left->node_id == winner || right->node_id == winner))
        return left->node_id == winner;
    return outlook_prefers(cluster, &plan->members, (uint32_t)(left - cluster->members),
                           (uint32_t)(right - cluster->members));
}

void overview_add_candidates(struct overview *overview, const struct leader_plan *plan)
{
    const struct cluster *cluster = overview->cluster;

    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct member *member = overview->members[i].member;
        if (member->kind != NODE_DATA)
            continue;
        overview->candidates[overview->candidate_count++] = (struct overview_candidate){
            .node_id = member->node_id,
            .why = plan->ranked ? election_reason(overview->facts, plan, member)
                                : outlook_find_obstacle(&plan->members.members[member - cluster->members]),
        };
        if (!overview->candidates[overview->candidate_count - 1].why && status_isolated_us(overview->facts) != 0)
            overview->candidates[overview->candidate_count - 1].why = "an election needs a majority of the members";
    }
    for (uint32_t i = 0; i < overview->candidate_count; i++) {
        struct overview_candidate *row = &overview->candidates[i];
        const struct member *member = cluster_member(cluster, row->node_id);
        const struct report *report = row->why ? NULL : assessment_report(&plan->members, row->node_id);
        row->cache = report ? warmth_state_name(report->warm.state) : NULL;
        row->warm_percent = report && warm_is_measured(report->warm.state) ? report->warm.percent : NOT_KNOWN;
        row->rank = row->why ? 0 : 1;
        for (uint32_t j = 0; j < overview->candidate_count && !row->why; j++)
            row->rank +=
                j != i && !overview->candidates[j].why &&
                outlook_ranks_before(cluster, plan, cluster_member(cluster, overview->candidates[j].node_id), member);
    }
    const struct assessed *next = assessment_member(&plan->members, overview_next_primary(overview, NULL));
    const struct flaw *flaw =
        next ? outlook_find_caveat(next, assessment_member(&plan->members, cluster->primary.node_id)) : NULL;
    (void)text_print(overview->survives_caveat, sizeof overview->survives_caveat, "%s%s%s",
                     flaw ? next->member->name : "", flaw ? " " : "", flaw ? flaw->phrase : "");
}

int32_t overview_next_primary(const struct overview *overview, const char *location)
{
    const struct overview_candidate *best = NULL;

    for (uint32_t i = 0; i < overview->candidate_count; i++) {
        const struct overview_candidate *row = &overview->candidates[i];
        const struct member *member = cluster_member(overview->cluster, row->node_id);
        if (row->rank != 0 && (!location || strcmp(member->location, location) == 0) &&
            (!best || row->rank < best->rank))
            best = row;
    }
    return best ? best->node_id : 0;
}
