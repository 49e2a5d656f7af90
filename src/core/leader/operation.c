/*
 * operation.c - what the Raft leader does while a failover or a switchover is open (G3, G5).
 *
 * A standby may be promoted if two things are true: the old primary has stopped writing, and the standby has the data.
 * Both are checked again each turn, from current reports.
 */
#include "base/text_list.h"
#include "core/assess/lag_limit.h"
#include "core/assess/writer.h"
#include "core/leader/fetch.h"
#include "core/leader/leader.h"
#include "core/log/generation.h"

#define RESTART_FIRST_US 1000000
#define STANDBYS_FIRST_US 500000  /* for the standbys' reports, before the old primary is asked for its data */
#define LOCATION_FIRST_US 1000000 /* for standbys at the old primary's location, before one elsewhere is elected */
#define COMPARE_FIRST_US 5000000  /* for a standby's answer, which never comes if it does not hear the other node */
#define SOUNDER_FIRST_US 3000000  /* for the start of a copy from a winner with a flaw */

/*
 * With fence_wait = none, the fenced standbys keep the old primary's commits from being acknowledged. After an
 * override, some standbys are no longer required and may not be fenced. Then the leader waits for the end of the lease.
 */
static bool writer_over(const struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct overrides *words = &cluster->operation.overrides;
    bool unwaited = cluster->policy.fence_wait == FENCE_WAIT_NONE && cluster->pause == PAUSE_OFF;

    if (unwaited && !cluster_is_async(cluster) && !words->accepted && !words->written_off)
        return true;
    return writer_has_stopped(cluster, &turn->plan->members);
}

/*
 * The member's WAL lies on the winner's history. Under a fence, the member's report shows this. In a switchover the
 * standbys are not fenced. A standby that follows the old primary has a beginning of its WAL, and so has every winner.
 */
static bool operation_shares_history(const struct leader_turn *turn, const struct report *report,
                                     const struct ranking *ranking, struct token token)
{
    if (token_is(report->fence.token, token) && report->fence.data)
        return directory_is(report->fence.directory, report->directory) &&
               report->fence.timeline.no == ranking->timeline.no && lsn_cmp(report->fence.end, ranking->position) <= 0;
    return turn->cluster->operation.kind == OPERATION_SWITCHOVER && report->pg_state == PG_STANDBY &&
           report->following && !report->timeline_unknown && report->timeline.no == ranking->timeline.no;
}

/* Lists the data directories of the other members whose WAL lies on the winner's history. Returns their number. */
static uint32_t operation_list_followers(const struct leader_turn *turn, const struct ranking *ranking,
                                         struct token token, struct directory_id ret_directories[MEMBERS_MAX])
{
    const struct cluster *cluster = turn->cluster;
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = turn->plan->members.members[i].report;
        if (report && member->kind == NODE_DATA && member->node_id != ranking->winner && !member->written_off &&
            !member->being_removed && member->reinit.step != REINIT_CHECKED && member_may_confirm(member) &&
            directory_is(report->directory, member->directory) &&
            operation_shares_history(turn, report, ranking, token))
            ret_directories[count++] = member->directory;
    }
    return count;
}

static void operation_propose_elect(struct leader_turn *turn, const struct ranking *ranking, struct token token,
                                    uint64_t stopped_start_no, enum why why)
{
    const struct cluster *cluster = turn->cluster;
    const struct member *winner = cluster_member(cluster, ranking->winner);
    struct directory_id directories[MEMBERS_MAX];
    uint32_t count = operation_list_followers(turn, ranking, token, directories);
    struct command_elect *elect = &leader_propose(turn, COMMAND_ELECT)->elect;

    assert(winner);
    elect->node_id = winner->node_id;
    elect->directory = winner->directory;
    elect->token = token;
    elect->requirement_version = cluster->requirement_version;
    elect->timeline = ranking->timeline;
    elect->position = ranking->position;
    elect->stopped_start_no = stopped_start_no;
    elect_requirement(cluster, winner->directory, directories, count, &elect->requirement);
    leader_because(turn, why, winner->name);
}

/*
 * How long the members have had time to report. Standbys may receive WAL until the old lease ends, so their time counts
 * from there and not from the FENCE.
 */
static int64_t reports_due_us(const struct leader_turn *turn)
{
    return turn->view->writer_over_since_us ? turn->now_us - turn->view->writer_over_since_us : 0;
}

/* The member's daemon answers, and has not reported its end of WAL yet. */
static bool report_is_due(const struct leader_turn *turn, uint32_t index)
{
    const struct report *report = turn->plan->members.members[index].report;

    return report && !(token_is(report->fence.token, turn->cluster->token) && report->fence.data);
}

/*
 * With durability = async: every reachable data node has reported, or the time to wait for the reports is over. A
 * delayed standby does not rank, and it needs longer to find its end of WAL.
 */
static bool async_ready(const struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;

    if (reports_due_us(turn) >= leader_failure_us(turn))
        return true;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].kind == NODE_DATA && cluster->members[i].node_id != cluster->primary.node_id &&
            cluster->members[i].replication.apply_delay_ms == 0 && report_is_due(turn, i))
            return false;
    }
    return true;
}

/*
 * Names the members whose data is missing, for rmctl status. `blind`: too few voters know the old primary's last
 * position.
 */
static void name_missing(const struct leader_turn *turn, const struct ranking *ranking, bool blind, char *text)
{
    const struct cluster *cluster = turn->cluster;
    const size_t used =
        text_print(text, TEXT_SIZE, "%s", blind ? "the old primary's last WAL position is unknown; " : "");

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        enum verdict verdict = ranking->verdicts[i];
        if (verdict != VERDICT_SILENT && verdict != VERDICT_NO_DATA && verdict != VERDICT_TIMELINE_UNKNOWN &&
            verdict != VERDICT_SYSTEM && verdict != VERDICT_DAMAGED)
            continue;
        text_list_add(text + used, TEXT_SIZE - used, "%s", cluster->members[i].name);
    }
}

/*
 * This standby at the old primary's location lacks so little WAL that it can copy it in a moment. Meanwhile its report
 * does not count. So the election must not need it: if its host died now, the others would still be sure to have every
 * acknowledged commit.
 */
static bool location_may_copy(const struct leader_turn *turn, uint32_t index)
{
    const struct cluster *cluster = turn->cluster;
    const struct ranking *ranking = &turn->plan->ranking;
    const struct fence_report *fence = &turn->plan->members.members[index].fence;

    return ranking->verdicts[index] == VERDICT_BEHIND && !cluster_is_async(cluster) &&
           !cluster_requires(cluster, &cluster->members[index]) &&
           fence->end.at + RANKING_COPY_BYTES >= ranking->position.at;
}

/*
 * The failover would leave the old primary's location, although a standby there may have the same WAL in a moment: its
 * report is only later, or it copies what it lacks. With synchronous_locations = other, the reports from elsewhere are
 * enough for an election.
 */
static bool location_comes_first(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct member *old = cluster_member(cluster, cluster->primary.node_id);
    const struct member *winner = cluster_member(cluster, turn->plan->ranking.winner);
    uint32_t due = 0, behind = 0;

    if (!old || !winner || reports_due_us(turn) >= LOCATION_FIRST_US || strcmp(winner->location, old->location) == 0)
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct assessed *row = &turn->plan->members.members[i];
        if (row->primary || row->verdict != VERDICT_READY || turn->view->failures.avoid >> i & 1 ||
            fetch_is_sounder(turn, winner->node_id, row->member->node_id) ||
            strcmp(row->member->location, old->location) != 0)
            continue;
        due |= (uint32_t)report_is_due(turn, i) << i;
        behind |= (uint32_t)location_may_copy(turn, i) << i;
    }
    if (!fetch_goes_on(turn) && !due)
        begin_fetch(turn, &turn->plan->ranking, behind);
    return due || turn->plan->fetch.node_id != 0;
}

/*
 * The winner has a flaw, and a sounder standby may have the same WAL in a moment: its report is only later, or it
 * copies what it lacks. The election waits until that one has reported again, because the old primary might win
 * meanwhile.
 */
static bool sounder_comes_first(struct leader_turn *turn)
{
    const struct ranking *ranking = &turn->plan->ranking;
    const struct leader_view *view = turn->view;
    const struct assessed *winner = assessment_member(&turn->plan->members, ranking->winner);
    uint32_t due = 0, behind = 0;

    if (!view->fetch.from_barred && fetch_is_sounder(turn, view->fetch.node_id, view->fetch.from) &&
        fetch_goes_on(turn))
        return true;
    if (!winner || winner->member->nominated || change_prefers(turn->cluster) != 0)
        return false;
    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct assessed *row = &turn->plan->members.members[i];
        const bool has_copied =
            row->member->node_id == view->last_fetcher && turn->now_us - view->last_fetch_us < FETCH_REPORT_US;
        if (row->primary || row->verdict != VERDICT_READY || view->failures.avoid >> i & 1 ||
            assess_is_unheard(row->report) || !fetch_is_sounder(turn, row->member->node_id, ranking->winner))
            continue;
        due |= (uint32_t)(report_is_due(turn, i) && (has_copied || reports_due_us(turn) < SOUNDER_FIRST_US)) << i;
        behind |= (uint32_t)(ranking->verdicts[i] == VERDICT_BEHIND && !winner->primary &&
                             row->fence.end.at + RANKING_COPY_BYTES >= ranking->position.at &&
                             fetch_count_doubts(turn, row->report, ranking->winner) == 0)
                  << i;
    }
    if (!due && reports_due_us(turn) < SOUNDER_FIRST_US)
        begin_fetch(turn, ranking, behind);
    return due || turn->plan->fetch.node_id != 0;
}

/*
 * Enough voters know the old primary's last WAL position. Without it the lag limit cannot be checked, and only the old
 * primary itself may be elected.
 */
static bool position_known(const struct leader_turn *turn, struct lsn *ret_lsn)
{
    const struct report *peers[MEMBERS_MAX] = { 0 };

    for (uint32_t i = 0; i < turn->cluster->member_count; i++)
        peers[i] = turn->view->peers[i].report;
    return lag_limit_known(turn->cluster, peers, ret_lsn);
}

/* When this node may be elected again; 0: at once, since it has not failed during this operation. */
static int64_t again_at_us(const struct leader_turn *turn, int32_t winner)
{
    const struct failures *failures = &turn->view->failures;
    int64_t limit_us = wait_limit_us(WAIT_ELECT_AGAIN, &turn->cluster->policy);
    int64_t pause_us = RESTART_FIRST_US;

    if (!(failures->mask >> (cluster_member(turn->cluster, winner) - turn->cluster->members) & 1))
        return 0;
    for (uint32_t i = 1; i < failures->count && pause_us < limit_us; i++)
        pause_us *= 2;
    return failures->at_us + (pause_us < limit_us ? pause_us : limit_us);
}

/*
 * Elects the best standby, after a pause if its last election failed. Each try uses up a token, a timeline and log
 * entries, and the cause of the failure may take time to repair. During the pause another standby may copy its WAL and
 * be elected instead. The failed server's start may use the pause up, so one short copy is awaited beyond it.
 */
static void elect_or_pause(struct leader_turn *turn)
{
    struct ranking *ranking = &turn->plan->ranking;
    int64_t again_us = again_at_us(turn, ranking->winner);
    struct fetch *fetch = &turn->plan->fetch;
    bool waits = turn->now_us < again_us;

    if (again_us != 0 && turn->view->failures.count > 1) {
        if (!fetch_goes_on(turn) && (waits || turn->view->last_fetch_us < turn->view->failures.at_us))
            begin_fetch(turn, ranking, UINT32_MAX);
        waits = waits || (fetch->node_id != 0 && turn->now_us - fetch->since_us < FETCH_REPORT_US) ||
                fetch_is_done(turn, ranking);
    }
    if (waits) {
        (void)leader_wait(turn, (struct wait){ WAIT_ELECT_AGAIN, again_us });
        leader_because(turn, WHY_ELECT_AGAIN, cluster_member(turn->cluster, ranking->winner)->name);
        return;
    }
    *fetch = (struct fetch){ 0 };
    operation_propose_elect(turn, ranking, turn->cluster->token, 0, WHY_ELECT);
}

/* WAL of another origin wins only if the operator has confirmed exactly that, which outdates any other nomination. */
static bool old_primary_is_chosen(const struct leader_turn *turn)
{
    const struct assessed *old = assessment_member(&turn->plan->members, turn->cluster->primary.node_id);

    return turn->cluster->operation.overrides.accepted && old && old->member->nominated && old->report &&
           old->report->comparison.foreign;
}

/*
 * Holds back the election of the old primary, which an operator wants to replace, while the chosen standby copies the
 * WAL that it lacks. If the copy does not advance, the operator gets time to confirm the loss. True while it waits.
 */
static bool nominee_comes_first(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    struct ranking *ranking = &turn->plan->ranking;
    int64_t since_us = turn->view->nominee_since_us;
    uint32_t behind = 0;

    if (ranking->winner != cluster->primary.node_id || since_us == 0 || old_primary_is_chosen(turn))
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].nominated && (ranking->verdicts[i] == VERDICT_BEHIND || report_is_due(turn, i)))
            behind |= 1U << i;
    if (behind == 0)
        return false;
    const struct wait copies = wait_since(WAIT_NOMINEE_COPIES, &cluster->policy, since_us);
    if (turn->now_us < copies.until_us) {
        if (!fetch_goes_on(turn))
            begin_fetch(turn, ranking, behind);
        return leader_wait(turn, copies);
    }
    if (!leader_wait(turn, wait_since(WAIT_NOMINEE_BEHIND, &cluster->policy, since_us)))
        return false;
    ranking->covered = false;
    ranking->verdicts[cluster_member(cluster, ranking->winner) - cluster->members] = VERDICT_REPLACED;
    ranking->winner = 0;
    return true;
}

/* A node that answers may still report its WAL, so the election is not yet said to need an operator. */
static void operation_await_reports(struct leader_turn *turn)
{
    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        if (turn->cluster->members[i].kind == NODE_DATA && report_is_due(turn, i) && report->pg_state != PG_ABSENT &&
            !report->wal_check.broken && !report->wal_check.unstartable)
            (void)leader_wait(turn, wait_since(WAIT_REPORTS, &turn->cluster->policy, turn->view->operation_since_us));
    }
}

static void operation_elect_or_wait(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    struct leader_plan *plan = turn->plan;
    char missing[TEXT_SIZE];
    struct lsn async_lsn = { 0 };
    bool lag_rule = cluster_is_async(cluster) && !cluster->operation.overrides.accepted;
    bool blind = lag_rule && !position_known(turn, &async_lsn);

    /*
     * The fenced node was elected but not promoted. It has only the WAL that it was elected with, and none of this may
     * be lost.
     */
    if (lag_rule && !blind && async_lsn.at == 0)
        async_lsn.at = cluster->primary.position.at + cluster->policy.maximum_lag_on_failover_bytes;
    uint32_t avoid = turn->view->failures.avoid | assessment_unheard(&plan->members);
    ranking_make(cluster, &plan->members, cluster->token, change_prefers(cluster), avoid, async_lsn, &plan->ranking);
    plan->ranked = true;
    plan->writer_over = writer_over(turn);
    bool more_wal = lag_rule && !blind && plan->writer_over && leader_awaits_more_wal(turn, avoid, async_lsn);
    plan->want_primary_data = plan->ranking.want_primary_data && reports_due_us(turn) >= STANDBYS_FIRST_US;
    plan->wake_at_us = turn->now_us + 100000;
    plan->compares = ranking_lacks_answer(cluster, &plan->members, &plan->ranking);
    bool compare_first = plan->compares && ((plan->compares & ~turn->view->compared) ||
                                            turn->now_us - turn->view->compares_since_us < COMPARE_FIRST_US);
    bool sounder_first = !compare_first && sounder_comes_first(turn);
    plan->want_primary_data = plan->want_primary_data && !sounder_first;
    bool location_first = plan->ranking.covered && !compare_first && !sounder_first && location_comes_first(turn);
    if (!plan->writer_over) {
        leader_because(turn, WHY_WRITER_LIVE, NULL);
        bool endless = cluster->pause != PAUSE_OFF && !leader_report(turn, cluster->primary.node_id);
        plan->wait = (struct wait){ .kind = endless ? WAIT_OLD_PAUSED : WAIT_OLD_LEASE };
    } else if (leader_awaits_first(turn)) {
        leader_because(turn, WHY_CHANGE_WAITS, "the servers start");
    } else if (sounder_first) {
        leader_because(turn, WHY_SOUNDER_FIRST, NULL);
    } else if (plan->ranking.winner == 0 && fetch_goes_on(turn)) {
        leader_because(turn, WHY_COPY_WAL_FIRST, NULL);
    } else if (plan->ranking.less) {
        leader_because(turn, WHY_LESS_THAN_AGREED, NULL);
    } else if (!plan->ranking.covered || more_wal || (lag_rule && !blind && !async_ready(turn))) {
        name_missing(turn, &plan->ranking, blind, missing);
        leader_because(turn, WHY_REQUIREMENTS_UNMET, missing);
    } else if (compare_first) {
        leader_because(turn, WHY_COMPARE_FIRST, NULL);
    } else if (location_first) {
        leader_because(turn, WHY_LOCATION_FIRST, NULL);
    } else if (nominee_comes_first(turn)) {
        leader_because(turn, WHY_NOMINEE_BEHIND, NULL);
    } else if (plan->ranking.winner != 0) {
        elect_or_pause(turn);
    } else if (plan->ranking.furthest != 0) {
        leader_because(turn, WHY_COPY_WAL_FIRST, NULL);
        begin_fetch(turn, &plan->ranking, UINT32_MAX);
    } else {
        leader_because(turn, WHY_NO_CANDIDATE, NULL);
    }
    if (plan->wait.kind == WAIT_NONE && wait_row(wait_of_why(plan->why))->base == WAIT_BY_OPERATOR)
        operation_await_reports(turn);
}

/*
 * Watches the elected node until it is promoted. If it fails or becomes silent, a new FENCE begins the next try (R13).
 * It may have received hours of WAL that it has not replayed yet. Another node would not be faster, and a new start
 * would begin at the last restartpoint. So it has no time limit while it replays.
 */
static void operation_watch_winner(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    int64_t advanced_us = turn->view->winner_replayed_us > turn->view->operation_since_us
                              ? turn->view->winner_replayed_us
                              : turn->view->operation_since_us;
    const struct report *winner = leader_report(turn, cluster->primary.node_id);
    int64_t waited_us = turn->now_us - turn->view->operation_since_us;
    int64_t patience_us = leader_failure_us(turn);

    turn->plan->wake_at_us = turn->now_us + 100000;
    if (winner && token_is(winner->token, cluster->token) && winner->trouble == TROUBLE_FAILED)
        leader_fence(turn, WHY_WINNER_FAILED, "the promotion of the elected node failed");
    else if (!winner && waited_us > patience_us && !leader_was_away(turn))
        leader_fence(turn, WHY_WINNER_FAILED, "the elected node sends no heartbeat");
    else if (winner && waited_us > 5 * patience_us + 10000000 && !winner->lease_valid)
        leader_fence(turn, WHY_WINNER_FAILED, "the elected node got no lease");
    else if (!leader_wait(turn, wait_since(WAIT_PROMOTION, &cluster->policy, advanced_us)))
        leader_fence(turn, WHY_WINNER_FAILED, "the elected node was not promoted in time");
    else
        leader_because(turn, WHY_WINNER_WORKS, winner ? winner->waiting : NULL);
}

void leader_failover(struct leader_turn *turn)
{
    assert(turn->cluster->operation.kind == OPERATION_FAILOVER);
    if (cluster_fenced(turn->cluster))
        operation_elect_or_wait(turn);
    else
        operation_watch_winner(turn);
}

static void elect_back(struct leader_turn *turn, const struct report *old, const char *detail)
{
    struct ranking ranking = { .winner = old->node_id, .timeline = old->fence.timeline, .position = old->fence.end };

    if (old->fence.timeline.no == 0) {
        leader_fence(turn, WHY_SWITCHOVER_SILENT, "the old primary stopped and has no data");
        return;
    }
    /*
     * The old primary did not stop cleanly, so it may have more WAL than it has reported. If it were lost again before
     * its promotion, the lag limit would take the reported position for its last one (lag_limit.h).
     */
    if (cluster_is_async(turn->cluster) && !(old->fence.clean && old->fence.data))
        ranking.position = (struct lsn){ 0 };
    operation_propose_elect(turn, &ranking, old->fence.token, old->start_no, WHY_SWITCHOVER_BACK);
    leader_because(turn, WHY_SWITCHOVER_BACK, detail);
}

/*
 * Returns whether the target has had enough time to report the old primary's last WAL. A stopped server begins no
 * new stream, so only the report can be late. An existing stream may still be draining over a slow link.
 */
static bool switchover_target_is_late(const struct leader_turn *turn, const struct report *target)
{
    if (!target)
        return turn->now_us - turn->view->operation_since_us > leader_failure_us(turn);
    return reports_due_us(turn) >
           (report_receives(target) ? policy_stall_us(&turn->cluster->policy) : leader_failure_us(turn));
}

void leader_switchover(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct operation *operation = &cluster->operation;
    struct token reserved = { cluster->token.no + 1 };
    const struct report *old = leader_report(turn, operation->from);
    const struct report *target = leader_report(turn, operation->to);
    const struct member *to = cluster_member(cluster, operation->to);
    int64_t waited_us = turn->now_us - turn->view->operation_since_us;
    int64_t timeout_us = (int64_t)operation->timeout_ms * 1000;
    /* Its reports are often late, and its stream may break. Giving up early would only elect it again. */
    const bool lossy = assessment_loses_packets(&turn->plan->members, operation->from);

    assert(operation->kind == OPERATION_SWITCHOVER && !cluster_fenced(cluster));
    if (cluster->primary.phase == PRIMARY_ELECTED) {
        operation_watch_winner(turn);
        return;
    }
    turn->plan->wake_at_us = turn->now_us + 100000;
    if (!old) {
        if (waited_us > (lossy ? timeout_us : leader_failure_us(turn)) && !leader_was_away(turn))
            leader_fence(turn, WHY_SWITCHOVER_SILENT,
                         "the old primary stopped sending heartbeats during the switchover");
        else
            leader_because(turn, WHY_SWITCHOVER_STOPPING, NULL);
        return;
    }
    bool stopped = token_is(old->fence.token, reserved) && old->fence.stopped;
    if (!stopped && old->trouble == TROUBLE_HUNG && token_is(old->token, cluster->token) && !leader_was_away(turn)) {
        leader_fence(turn, WHY_SWITCHOVER_SILENT, "the old primary hangs");
        return;
    }
    if (waited_us > timeout_us + wait_limit_us(WAIT_SWITCHOVER, &cluster->policy)) {
        /* The switchover has taken too long, whatever the reason. A failover has more ways to continue. */
        leader_fence(turn, WHY_SWITCHOVER_SILENT,
                     stopped ? "no node could be elected within the time limit of the switchover"
                             : "the old primary did not stop during the switchover");
        return;
    }
    if (!stopped) {
        leader_because(turn, WHY_SWITCHOVER_STOPPING, old->waiting);
        return;
    }
    turn->plan->writer_over = !change_stops_primary(cluster);
    if (wal_check_is_damaged(old->wal_check)) {
        leader_fence(turn, WHY_SWITCHOVER_SILENT, "the old primary's WAL is damaged");
    } else if (change_stops_primary(cluster)) {
        leader_seal(turn, old);
    } else if (cluster_demotes(cluster)) {
        if (!leader_seals_demotion(turn, old))
            elect_back(turn, old, "the primary did not stop cleanly for the demotion");
    } else if (operation->to == operation->from) {
        elect_back(turn, old, "the upgrade or restore was canceled");
    } else if (target && wal_check_is_damaged(target->wal_check)) {
        elect_back(turn, old, "the target's WAL is damaged");
    } else if (old->fence.data && target && to && target->pg_state == PG_STANDBY && !target->timeline_unknown &&
               directory_is(target->directory, to->directory) && target->timeline.no == old->fence.timeline.no &&
               lsn_cmp(target->end, old->fence.end) >= 0) {
        struct ranking ranking = { .winner = operation->to,
                                   .timeline = old->fence.timeline,
                                   .position = old->fence.end };
        operation_propose_elect(turn, &ranking, reserved, old->start_no, WHY_ELECT);
    } else if (!old->fence.clean || !old->fence.data) {
        elect_back(turn, old, "the old primary did not stop cleanly");
    } else if (target && target->pg_state == PG_ABSENT) {
        elect_back(turn, old, "the data of the target is incomplete");
    } else if (waited_us > timeout_us || (!(lossy && target) && switchover_target_is_late(turn, target))) {
        elect_back(turn, old, "the target did not receive the shutdown checkpoint in time");
    } else {
        turn->plan->want_primary_data = lossy && target && !report_receives(target);
        leader_because(turn, WHY_SWITCHOVER_RECEIVING, NULL);
    }
}
