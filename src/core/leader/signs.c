/*
 * signs.c - when the Raft leader replaces a primary for its silence. silence.h has what the members know about that.
 */
#include "core/leader/leader.h"

int64_t leader_sign_age_us(const struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;
    int64_t since_us = view->primary_seen_us > view->leader_since_us ? view->primary_seen_us : view->leader_since_us;
    /* Under the previous settings, signs may have come less often. So the silence counts from the new settings. */
    if (view->policy_since_us > since_us)
        since_us = view->policy_since_us;
    int64_t youngest_us = turn->now_us - since_us;

    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        if (!report || !turn->cluster->members[i].voter || report->primary_seen_us < 0 ||
            !token_is(report->token, turn->cluster->token))
            continue;
        int64_t age_us = report->primary_seen_us + view->peers[i].age_us;
        if (age_us < youngest_us)
            youngest_us = age_us;
    }
    return youngest_us;
}

/*
 * Finds another voter that receives messages from the primary and reports to this leader. If it leads, log entries
 * reach the primary (R34).
 */
static uint64_t who_reaches_primary(const struct leader_turn *turn, bool untrusted)
{
    const struct cluster *cluster = turn->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        if (report && cluster->members[i].voter && cluster->members[i].keys.untrusted == untrusted &&
            cluster->members[i].node_id != cluster->primary.node_id &&
            cluster->members[i].node_id != turn->view->node_id && report->primary_seen_us >= 0 &&
            report->primary_seen_us + turn->view->peers[i].age_us < leader_failure_us(turn) * 3 / 8)
            return cluster->members[i].raft_id;
    }
    return 0;
}

/* Time since the last report of the primary's daemon, even if the report is from an earlier start of the daemon. */
static int64_t primary_silent_us(const struct leader_turn *turn)
{
    for (uint32_t i = 0; i < turn->cluster->member_count; i++)
        if (turn->cluster->members[i].node_id == turn->cluster->primary.node_id && turn->view->peers[i].report)
            return turn->view->peers[i].age_us;
    return turn->now_us - turn->view->leader_since_us;
}

bool leader_was_away(const struct leader_turn *turn)
{
    return turn->now_us < turn->view->silence.excused_until_us;
}

/*
 * The primary's server answers, so only its daemon stands still. That may last for stall_timeout. If no standby could
 * be elected, a FENCE would only cost a crash recovery. So a silent host that may keep its server gets that time too.
 */
static int64_t primary_spared_until_us(const struct leader_turn *turn, int64_t stalled_us)
{
    const struct silence *silence = &turn->view->silence;
    int64_t vouched_us = silence_vouched_until_us(silence, turn->cluster);
    int64_t since_us =
        turn->now_us - stalled_us > silence->back_at_us ? turn->now_us - stalled_us : silence->back_at_us;
    int64_t limit_us = since_us + policy_stall_us(&turn->cluster->policy);

    if (silence->graced && limit_us > vouched_us && !leader_can_replace(turn))
        return limit_us < silence->stops_at_us ? limit_us : silence->stops_at_us;
    return limit_us < vouched_us && leader_can_replace(turn) ? limit_us : vouched_us;
}

/* Proposes FENCE for a silence of so long, unless that has another explanation. True if it does. */
static bool fence_silent(struct leader_turn *turn, int64_t silent_us, const char *reason)
{
    const struct silence *silence = &turn->view->silence;
    int64_t spared_us = primary_spared_until_us(turn, silent_us);
    int64_t until_us = spared_us > silence->excused_until_us ? spared_us : silence->excused_until_us;

    bool answers = turn->now_us < silence_vouched_until_us(silence, turn->cluster);

    turn->primary_stalls = answers && turn->now_us < spared_us;
    if (turn->now_us < until_us) {
        turn->plan->wake_at_us = until_us < turn->plan->wake_at_us ? until_us : turn->plan->wake_at_us;
        return false;
    }
    leader_fence(turn, WHY_SUSPECT_SILENT, answers ? "its raftmgrd has not answered for stall_timeout" : reason);
    return true;
}

/* Voters have signs of the primary, but its reports or the log's entries do not get through. */
static bool watch_reach(struct leader_turn *turn, const struct report *report)
{
    const struct leader_view *view = turn->view;
    int64_t silent_us = primary_silent_us(turn);
    int64_t limit_us = leader_failure_us(turn);

    if (view->behind_since_us != 0 && turn->now_us - view->behind_since_us > silent_us)
        silent_us = turn->now_us - view->behind_since_us;
    if (turn->now_us - view->policy_since_us < silent_us)
        silent_us = turn->now_us - view->policy_since_us;
    if (turn->cluster->primary.node_id == view->node_id || silent_us < leader_failure_us(turn) / 2)
        return false;
    /* A daemon that waits for its disk applies no entries, while its clients may commit. */
    if (report && report->lease_valid)
        limit_us = policy_stall_us(&turn->cluster->policy);
    uint64_t other = who_reaches_primary(turn, false);
    /* An untrusted witness cannot lead. If this leader gives way, it can elect the primary (consensus_transfer()). */
    if (other == 0 && silent_us >= leader_failure_us(turn) && !leader_can_replace(turn) &&
        cluster_member(turn->cluster, turn->cluster->primary.node_id)->voter)
        other = who_reaches_primary(turn, true);
    if (other != 0 && turn->now_us - view->transfer_at_us > leader_failure_us(turn) && !leader_was_away(turn)) {
        turn->plan->transfer_to = other;
        leader_because(turn, WHY_PRIMARY_UNREACHED, NULL);
        return true;
    }
    if (silent_us < limit_us && turn->now_us + limit_us - silent_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = turn->now_us + limit_us - silent_us;
    return other == 0 && silent_us >= limit_us && leader_can_replace(turn) &&
           fence_silent(turn, silent_us, "the primary cannot be reached");
}

bool leader_watch_signs(struct leader_turn *turn, const struct report *report)
{
    const struct leader_view *view = turn->view;
    int64_t sign_us = leader_sign_age_us(turn);
    if (sign_us >= leader_failure_us(turn)) {
        int64_t silent_us = primary_silent_us(turn);
        if (report && report->hello && report->trouble == TROUBLE_NONE && report->lease_valid &&
            !leader_can_replace(turn))
            leader_because(turn, WHY_NO_STANDBY_READY, "no sign of the primary");
        else if (!fence_silent(turn, sign_us > silent_us ? sign_us : silent_us, "no sign of a healthy primary"))
            leader_because(turn, turn->primary_stalls ? WHY_PRIMARY_STALLS : WHY_PRIMARY_LATE, NULL);
        return true;
    }
    turn->plan->wake_at_us = turn->now_us + leader_failure_us(turn) - sign_us;

    /*
     * The primary's daemon has announced that it ends, and its lease is still valid. The leader waits for its return,
     * unless the server has gone too. Then the failover can end as soon as the daemon is back, or an operator says that
     * the host is off.
     */
    if (view->lost_since_us != 0 && turn->now_us - view->lost_since_us >= leader_failure_us(turn) &&
        leader_can_replace(turn) &&
        fence_silent(turn, primary_silent_us(turn),
                     "its raftmgrd is stopped, and its standbys have lost its PostgreSQL"))
        return true;
    return view->primary_seen_us <= turn->now_us && view->away_until_us <= turn->now_us && watch_reach(turn, report);
}
