/* replace.c - see replace.h. */
#include "core/operate/replace.h"

#include "core/operate/situation.h"
#include "core/operate/verdict.h"
#include "core/wal/wal_held.h"

/* A switchover needs a standby that streams from the primary, and has no delay. */
static bool replace_can_switch_over(const struct sight *sight, const struct report *primary)
{
    for (uint32_t i = 0; i < primary->walsender_count; i++) {
        const struct member *member = cluster_member(sight->cluster, primary->walsenders[i].node_id);
        if (member && primary->walsenders[i].streaming && member_may_be_primary(member) == VERDICT_READY)
            return true;
    }
    return false;
}

bool replace_is_needless(const struct sight *sight)
{
    const struct report *report = sight_recent(sight, cluster_member(sight->cluster, sight->cluster->primary.node_id));
    const struct write_verdict verdict = verdict_on_writes(sight);

    if (!report || report->contact.held_up)
        return false;
    if (verdict.writes || !verdict.serves || !report->wait.clients_commit)
        return verdict.writes;
    /* Some clients commit. A failover is worth that only for a fault of this host, and if no switchover is possible. */
    return strcmp(report->wait.name, wait_row(WAIT_CLIENTS_REFUSED)->name) == 0 ||
           replace_can_switch_over(sight, report);
}

bool replace_needs_code(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct report *report = sight_recent(sight, cluster_member(cluster, cluster->primary.node_id));
    enum wait_kind kind = report ? wait_find(report->wait.name) : WAIT_NONE;

    return kind == WAIT_CLIENTS_REFUSED || kind == WAIT_LESSER_FAULT;
}

static enum verdict replace_judge_data(const struct sight *sight, const struct member *member)
{
    const struct report *report = sight_recent(sight, member);
    enum verdict verdict = member_may_be_primary(member);

    if (verdict != VERDICT_READY && verdict != VERDICT_DELAYED)
        return verdict;
    if (!report)
        return VERDICT_SILENT;
    if (report->pg_state == PG_ABSENT || report->pg_needs_wal || report->wal_check.broken ||
        report->acting == ACT_CLONE || report->acting == ACT_REWIND)
        return VERDICT_NO_STANDBY;
    return verdict;
}

/* A promotion replays all that a delayed standby has held back, so such a node is only the last resort. */
enum verdict replace_judge_node(const struct sight *sight, const struct member *member)
{
    const struct cluster *cluster = sight->cluster;
    enum verdict verdict = replace_judge_data(sight, member);

    if (verdict != VERDICT_DELAYED)
        return verdict;
    for (uint32_t i = 0; i < cluster->member_count && !member->nominated; i++)
        if (cluster->members[i].node_id != cluster->primary.node_id &&
            replace_judge_data(sight, &cluster->members[i]) == VERDICT_READY)
            return VERDICT_DELAYED;
    return VERDICT_READY;
}

static bool replace_prefers(const struct sight *sight, const struct leader_plan *plan, uint32_t left, uint32_t right)
{
    const struct assessed *one = &plan->members.members[left];
    const struct assessed *other = &plan->members.members[right];
    int order = wal_point_cmp((struct wal_point){ one->report->timeline, one->report->end },
                              (struct wal_point){ other->report->timeline, other->report->end });

    if (one->holds_data != other->holds_data)
        return one->holds_data;
    if (!fitness_find_bar(one->report) != !fitness_find_bar(other->report))
        return !fitness_find_bar(one->report);
    /* A node that holds all acknowledged commits and may be elected comes before one with priority 0 or a delay. */
    bool electable = member_may_be_elected(one->member) == VERDICT_READY;
    if (one->holds_data && electable != (member_may_be_elected(other->member) == VERDICT_READY))
        return electable;
    return order != 0 ? order > 0 : ranking_prefers(sight->applied, &plan->members, left, right);
}

/* Such a node is not suggested. An operator may still choose it, because it may start without its upstream. */
static bool replace_fails_to_start(const struct report *report)
{
    return report->pg_state != PG_STANDBY && problems_named(&report->problems, PROBLEM_START_FAILED);
}

const struct member *replace_find_successor(const struct sight *sight, const struct leader_plan *plan)
{
    uint32_t best = MEMBERS_MAX;

    for (uint32_t i = 0; i < plan->members.count; i++) {
        const struct assessed *row = &plan->members.members[i];
        if (row->report && !row->primary && !replace_fails_to_start(row->report) &&
            replace_judge_node(sight, row->member) == VERDICT_READY &&
            (best == MEMBERS_MAX || replace_prefers(sight, plan, i, best)))
            best = i;
    }
    return best < MEMBERS_MAX ? plan->members.members[best].member : NULL;
}

/*
 * Whether the primary may serve clients although no report shows it. That is so while it has a lease, as during a
 * restart of its daemon, or while only other voters hear it. Each of these states has a limit.
 */
static bool replace_may_serve_unheard(const struct sight *sight, const struct leader_plan *plan)
{
    const struct report *report = sight_recent(sight, cluster_member(sight->cluster, sight->cluster->primary.node_id));
    enum wait_kind kind = plan->wait.kind;

    if (report)
        return report->contact.held_up || report->pg_state == PG_UNKNOWN;
    return kind == WAIT_NONE || kind == WAIT_PRIMARY_SILENT || kind == WAIT_PRIMARY_LEASED ||
           kind == WAIT_PRIMARY_UNREACHED || kind == WAIT_LEADER_AWAY;
}

static enum replace_step replace_begin(const struct sight *sight, const struct leader_plan *plan,
                                       const struct member *node, struct command *ret_command)
{
    const struct cluster *cluster = sight->applied;

    if (replace_is_needless(sight))
        return REPLACE_NEEDLESS;
    if (cluster->pause == PAUSE_ON)
        return REPLACE_PAUSED;
    if (replace_judge_node(sight, node) != VERDICT_READY)
        return REPLACE_UNFIT;
    if (replace_may_serve_unheard(sight, plan))
        return REPLACE_WAIT;
    *ret_command = (struct command){ .kind = COMMAND_REPLACE, .nominate = { node->node_id, cluster->token } };
    return REPLACE_PROPOSE;
}

enum replace_step replace_next_step(const struct sight *sight, const struct leader_plan *plan,
                                    const struct member *node, struct command *ret_command)
{
    const struct cluster *cluster = sight->applied;

    if (cluster->operation.kind == OPERATION_SWITCHOVER)
        return REPLACE_SWITCHOVER;
    if (cluster_is_primary(cluster, node->node_id))
        return REPLACE_DONE;
    if (cluster->operation.kind == OPERATION_NONE)
        return replace_begin(sight, plan, node, ret_command);
    if (replace_judge_node(sight, node) != VERDICT_READY)
        return REPLACE_UNFIT;
    if (!situation_is_open(cluster))
        return REPLACE_WAIT;
    if (!node->nominated) {
        *ret_command = (struct command){ .kind = COMMAND_NOMINATE, .nominate = { node->node_id, cluster->token } };
        return REPLACE_PROPOSE;
    }
    const struct situation situation = situation_find_for(sight, plan, node->node_id);
    if (plan->wait.kind == WAIT_REPORTS ||
        situation_override(&situation, COMMAND_ACCEPT_LOSS, NULL, ret_command) != OVERRIDE_POSSIBLE)
        return REPLACE_WAIT;
    return REPLACE_CONFIRM;
}
