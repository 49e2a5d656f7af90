/*
 * kept.c - whether commits may stop waiting for a synchronous standby that the primary has lost (G6.23).
 *
 * A lower k takes away the standby's right to be elected without the primary. That is worth it only if clients can then
 * commit. If the fault is the primary's, the standby stays synchronous, and replaces the primary instead.
 */
#include "core/leader/leader.h"

/* The standby runs and asks for the primary's WAL, and its daemon knows of no fault on its own side. */
static bool kept_is_healthy(const struct assessed *row)
{
    return row->holds_data && row->report->pg_answering && assess_is_fit(row->report) &&
           !assess_is_unheard(row->report);
}

/*
 * The standby hears the primary's daemon, but no member gets an answer from its PostgreSQL. Members knock while the
 * primary reports DOUBT_UNVISITED.
 */
static bool kept_is_shut_out(const struct leader_turn *turn, const struct assessed *row)
{
    const struct report *report = row->report;

    return report->primary_seen_us >= 0 && report->primary_seen_us <= leader_failure_us(turn) / 2 &&
           turn->now_us - turn->view->silence.answered_at_us > leader_failure_us(turn);
}

static bool kept_blames_primary(const struct leader_turn *turn, const struct report *primary,
                                const struct assessed *row)
{
    bool blocked_too = contact_report_find(&primary->contact, row->member->node_id).port == PORT_BLOCKED;

    return primary->wait.doubt == DOUBT_SENDING ||
           (primary->wait.doubt == DOUBT_UNVISITED && !blocked_too && kept_is_shut_out(turn, row));
}

/*
 * Tests whether log entries still reach the primary, because the fault that hides a healthy standby from it may hold
 * them back too. The test entry is an END while there is nothing to end. True until the primary has applied it; if it
 * never does, the limit of WAIT_PRIMARY_UNREACHED applies.
 */
static bool kept_awaits_log(struct leader_turn *turn, const struct report *primary, const struct assessed *row)
{
    const struct cluster *cluster = turn->cluster;
    const struct leader_view *view = turn->view;

    if (view->imagines || cluster->primary.node_id == view->node_id)
        return false;
    if (primary->applied < cluster->version)
        return true;
    if (cluster->requirement_count == REQUIREMENTS_MAX || row->detached_us == 0)
        return false;
    if (view->proposed_at_us >= turn->now_us - row->detached_us && primary->applied > view->proposed_version)
        return false;
    leader_propose(turn, COMMAND_END)->end = (struct command_end){ cluster->token, cluster->requirement_version };
    leader_because(turn, WHY_REQUIREMENT_ADD, NULL);
    return true;
}

bool leader_keeps_standby(struct leader_turn *turn, const struct report *primary, const struct requirement *wanted)
{
    const struct cluster *cluster = turn->cluster;
    const struct requirement *newest = cluster_requirement(cluster);
    const struct assessment *members = &turn->plan->members;

    if (wanted->k >= newest->k || wanted->k >= cluster->policy.synchronous_count ||
        cluster->policy.durability == DURABILITY_ASYNC)
        return false;
    /* No client could commit with a lower k either. The stall has its own limit (core/node/state/stall.h). */
    if (primary->wait.doubt == DOUBT_WRITING)
        return true;
    for (const struct assessed *row = members->members; row < members->members + members->count; row++) {
        if (!requirement_names(newest, row->member->directory) || requirement_names(wanted, row->member->directory) ||
            !member_may_confirm(row->member) || row->member->being_removed || !kept_is_healthy(row))
            continue;
        if (!kept_blames_primary(turn, primary, row))
            return kept_awaits_log(turn, primary, row);
        if (leader_wait(turn, wait_since(WAIT_STANDBY_KEPT, &cluster->policy, turn->now_us - row->detached_us)))
            return true;
        if (cluster->pause == PAUSE_ON || !leader_can_replace(turn))
            return false;
        leader_fence(turn, WHY_SUSPECT_REPORT, "it has sent no WAL to a healthy standby for stall_timeout");
        return true;
    }
    return false;
}
