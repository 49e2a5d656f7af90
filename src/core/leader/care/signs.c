/*
 * signs.c - when the Raft leader replaces a primary for its silence. silence.h has what the members know about that.
 *
 * Each delay of that failover is a row of core/words/wait.def, which has its limit:
 *
 *   what the leader sees                                   a standby can be elected   none can
 *   no renewal of the lease by a healthy primary           PRIMARY_SILENT             PRIMARY_SILENT
 *     then: it still has a long lease                      PRIMARY_LEASED             PRIMARY_LEASED
 *     it starts, and primary_start_timeout is above 0      PRIMARY_STARTS             PRIMARY_STARTS
 *     its PostgreSQL answers, or its WAL arrives           DAEMON_SILENT              DAEMON_SILENT_ALONE
 *     nothing answers, and it has the fence module         (failover)                 HOST_SILENT_ALONE
 *     the leader has just been away itself                 LEADER_AWAY                LEADER_AWAY
 *   renewals, but its reports or log entries are lost      PRIMARY_UNREACHED          NO_SUCCESSOR
 */
#include "core/leader/care/care.h"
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

enum why leader_explain_signs(const struct leader_turn *turn)
{
    enum wait_kind kind = turn->plan->wait.kind;

    if (kind == WAIT_DAEMON_SILENT || kind == WAIT_DAEMON_SILENT_ALONE)
        return WHY_PRIMARY_STALLS;
    return leader_sign_age_us(turn) > leader_failure_us(turn) / 2 ? WHY_PRIMARY_LATE : WHY_HEALTHY;
}

/* The fence module stops listening after stall_timeout without a lease. A server that answered until then still runs.
 */
static bool signs_show_closed_port(const struct leader_turn *turn)
{
    const struct silence *silence = &turn->view->silence;
    int64_t answered_for_us = silence->answered_at_us - silence->heard_at_us;

    return silence->graced && answered_for_us > 0 &&
           answered_for_us >= policy_stall_us(&turn->cluster->policy) - leader_failure_us(turn);
}

/*
 * Finds the wait that a primary gets after a silence of this length. If no standby can be elected, a FENCE would only
 * cost a crash recovery, so the primary gets more time. No wait outlasts the moment at which the guard stops the
 * server.
 */
static struct wait signs_find_wait(const struct leader_turn *turn, int64_t silent_us, bool answers)
{
    const struct silence *silence = &turn->view->silence;
    const struct policy *policy = &turn->cluster->policy;
    int64_t since_us = turn->now_us - silent_us > silence->back_at_us ? turn->now_us - silent_us : silence->back_at_us;
    bool alone = !turn->plan->replaceable;
    struct wait wait = { .kind = WAIT_NONE };

    /* No node could be elected before the lease ends. The FENCE comes just early enough not to delay that. */
    int64_t leased_us = silence->long_lease_us - leader_failure_us(turn) / 4;
    if (turn->now_us < leased_us && policy->fence_wait == FENCE_WAIT_LEASE && silent_us < policy_stall_us(policy))
        return (struct wait){ WAIT_PRIMARY_LEASED, leased_us };
    if (answers && !alone)
        wait = wait_since(WAIT_DAEMON_SILENT, policy, since_us);
    else if (alone && (answers || signs_show_closed_port(turn)))
        wait = (struct wait){ WAIT_DAEMON_SILENT_ALONE, INT64_MAX };
    else if (alone && silence->graced)
        wait = wait_since(WAIT_HOST_SILENT_ALONE, policy, since_us);
    else /* This outlasts failure_timeout only between distant sites. */
        wait = (struct wait){ WAIT_PRIMARY_SILENT,
                              turn->now_us - silent_us + silence_first_answer_us(silence, turn->cluster) };
    if (silence->stops_at_us != 0 && silence->stops_at_us < wait.until_us)
        wait.until_us = silence->stops_at_us;
    return turn->now_us < wait.until_us ? wait : (struct wait){ WAIT_LEADER_AWAY, silence->excused_until_us };
}

/* Proposes FENCE for a silence of this length, unless a wait applies. True if it does. */
static bool fence_silent(struct leader_turn *turn, int64_t silent_us, const char *reason)
{
    int64_t vouched_us = silence_vouched_until_us(&turn->view->silence, turn->cluster);
    bool answers = turn->now_us < vouched_us;

    if (answers && vouched_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = vouched_us;
    if (leader_wait(turn, signs_find_wait(turn, silent_us, answers)))
        return false;
    leader_fence(turn, WHY_SUSPECT_SILENT, answers ? "its raftmgrd has not answered for stall_timeout" : reason);
    return true;
}

/* With durability = strict, a primary that reaches only a witness commits nothing, while enough standbys could. */
static bool signs_favor_standbys(const struct leader_turn *turn)
{
    uint32_t standbys = 0;

    for (uint32_t i = 0; i < turn->plan->members.count; i++)
        standbys += turn->plan->members.members[i].holds_data;
    return turn->cluster->policy.durability == DURABILITY_STRICT && turn->plan->replaceable &&
           standbys > turn->cluster->policy.synchronous_count;
}

/*
 * The voter to which this leader should give way, so that log entries reach the primary; 0: none. An untrusted witness
 * cannot lead, but it can elect the primary once this leader has stepped down (consensus_transfer()).
 */
static uint64_t signs_find_relay(const struct leader_turn *turn, const struct report *report, int64_t silent_us)
{
    uint64_t trusted = who_reaches_primary(turn, false);

    if (trusted != 0 || silent_us < leader_failure_us(turn) || signs_favor_standbys(turn) ||
        !cluster_member(turn->cluster, turn->cluster->primary.node_id)->voter)
        return trusted;
    /* A primary that reports and lacks log entries could not win that election. */
    return report ? 0 : who_reaches_primary(turn, true);
}

/* A primary that keeps its lease gets stall_timeout, because its clients may commit. Any other gets failure_timeout. */
static struct wait signs_find_unreached_wait(const struct leader_turn *turn, const struct report *report,
                                             int64_t silent_us, uint64_t relay)
{
    const struct leader_view *view = turn->view;
    int64_t since_us = turn->now_us - silent_us;
    bool renews = report ? report->lease_valid
                         : turn->now_us - view->silence.heard_at_us < leader_failure_us(turn) &&
                               view->silence.heard_at_us - since_us > leader_failure_us(turn) / 2;

    if (relay == 0 && (!renews || (!report && signs_favor_standbys(turn))))
        return wait_since(WAIT_PRIMARY_SILENT, &turn->cluster->policy, since_us);
    if (view->imagines && !report)
        since_us = turn->now_us; /* the real leader may well reach it */
    else if (since_us < view->unreached_since_us)
        since_us = view->unreached_since_us;
    return wait_since(WAIT_PRIMARY_UNREACHED, &turn->cluster->policy, since_us);
}

/*
 * Returns how long this leader tries to reach the primary before it gives way. A primary that reports but applies no
 * entry may be waiting for its disk, where it must also store the term of each new leader. So each leader waits longer
 * than the one before. Otherwise new terms could arrive faster than that disk stores them, until a failover.
 */
static int64_t signs_find_patience_us(const struct leader_turn *turn, const struct report *report)
{
    const struct leader_view *view = turn->view;
    const int64_t most_us = policy_stall_us(&turn->cluster->policy) / 4;
    int64_t patience_us = 0;

    if (report && view->behind_since_us != 0)
        patience_us = 2 * (view->leader_since_us - view->behind_since_us);
    if (patience_us > most_us)
        patience_us = most_us;
    return patience_us > leader_failure_us(turn) ? patience_us : leader_failure_us(turn);
}

/* Voters have signs of the primary, but its reports or the log's entries do not get through. */
static bool watch_reach(struct leader_turn *turn, const struct report *report)
{
    const struct leader_view *view = turn->view;
    int64_t silent_us = primary_silent_us(turn);

    if (view->behind_since_us != 0 && turn->now_us - view->behind_since_us > silent_us)
        silent_us = turn->now_us - view->behind_since_us;
    if (turn->now_us - view->policy_since_us < silent_us)
        silent_us = turn->now_us - view->policy_since_us;
    if (turn->cluster->primary.node_id == view->node_id || silent_us < leader_failure_us(turn) / 2)
        return false;
    uint64_t relay = signs_find_relay(turn, report, silent_us);
    if (!leader_wait(turn, signs_find_unreached_wait(turn, report, silent_us, relay))) {
        if (!turn->plan->replaceable)
            turn->plan->wait = (struct wait){ .kind = WAIT_NO_SUCCESSOR };
        else if (fence_silent(turn, silent_us, "the primary cannot be reached"))
            return true;
        /* The FENCE may follow in a moment, and a change of the Raft leader would only delay it. */
        if (turn->plan->wait.kind == WAIT_PRIMARY_SILENT && relay == 0) {
            leader_because(turn, WHY_PRIMARY_LATE, NULL);
            return true;
        }
    }
    /* A new leader first tries itself, or two voters would pass the leadership back and forth without a pause. */
    int64_t tried_us =
        report && view->leader_since_us > view->transfer_at_us ? view->leader_since_us : view->transfer_at_us;
    if (relay == 0 || turn->now_us - tried_us <= signs_find_patience_us(turn, report) || leader_was_away(turn))
        return false;
    turn->plan->transfer_to = relay;
    leader_because(turn, WHY_PRIMARY_UNREACHED, NULL);
    return true;
}

bool leader_watch_signs(struct leader_turn *turn, const struct report *report, bool starts)
{
    const struct leader_view *view = turn->view;
    int64_t sign_us = leader_sign_age_us(turn);
    const struct wait next_sign = wait_since(WAIT_PRIMARY_SILENT, &turn->cluster->policy, turn->now_us - sign_us);

    if (turn->now_us >= next_sign.until_us) {
        int64_t silent_us = primary_silent_us(turn);
        /* After a stall that the standbys shared, a report can show the recovery before a renewal does. */
        bool recovers = report && report->pg_state == PG_PRIMARY && silent_us < leader_failure_us(turn) / 2 &&
                        leader_standbys_hang(turn);
        if (report && report->hello && report->lease_valid &&
            (recovers || (report->trouble == TROUBLE_NONE && !turn->plan->replaceable)))
            leader_because(turn, WHY_NO_STANDBY_READY, "no heartbeat from the primary");
        else if (starts)
            leader_because(turn, WHY_RESTART_IN_PLACE, NULL);
        else if (!fence_silent(turn, sign_us > silent_us ? sign_us : silent_us, "no heartbeat from a healthy primary"))
            leader_because(turn, leader_explain_signs(turn), NULL);
        return true;
    }
    turn->plan->wake_at_us = next_sign.until_us;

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
