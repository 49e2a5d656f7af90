/* fetch.c - see fetch.h. */
#include "core/leader/fetch.h"

#include "core/leader/leader.h"

/* The settings or the flaws of this member do not let it be elected. */
static bool fetch_is_barred(const struct leader_turn *turn, int32_t node_id)
{
    return assess_may_be_elected(cluster_member(turn->cluster, node_id), leader_report(turn, node_id)) != VERDICT_READY;
}

bool fetch_is_sounder(const struct leader_turn *turn, int32_t node_id, int32_t than_id)
{
    const struct assessed *one = assessment_member(&turn->plan->members, node_id);
    const struct assessed *other = assessment_member(&turn->plan->members, than_id);

    return one && other && fitness_weigh(one->flaw) < fitness_weigh(other->flaw);
}

bool fetch_goes_on(struct leader_turn *turn)
{
    const struct fetch *fetch = &turn->view->fetch;
    const struct report *report = leader_report(turn, fetch->node_id);
    const struct report *from = leader_report(turn, fetch->from);

    if (fetch->node_id == 0 || !token_is(fetch->token, turn->cluster->token) || !report || !from || !from->fence.data ||
        !token_is(from->fence.token, fetch->token) ||
        (report->timeline.no == fetch->timeline.no && lsn_cmp(report->end, fetch->position) >= 0))
        return false;
    if (fetch->from_barred && !fetch_is_barred(turn, fetch->from))
        return false;
    struct fetch next = *fetch;
    if (lsn_cmp(report->end, fetch->reached) > 0) {
        next.reached = report->end;
        next.reached_us = turn->now_us;
    }
    /* A copy that only avoids a flaw is not worth a long outage. */
    if (!fetch->from_barred && fetch_is_sounder(turn, fetch->node_id, fetch->from) &&
        turn->now_us - next.reached_us > FETCH_REPORT_US)
        return false;
    if (!leader_wait(turn, wait_since(WAIT_COPY_WAL, &turn->cluster->policy, next.reached_us)))
        return false;
    turn->plan->fetch = next;
    return true;
}

bool fetch_is_done(const struct leader_turn *turn, const struct ranking *ranking)
{
    const struct report *report = leader_report(turn, turn->view->last_fetcher);

    return report && !report->fence.data && turn->now_us - turn->view->last_fetch_us < FETCH_REPORT_US &&
           report->timeline.no == ranking->timeline.no && lsn_cmp(report->end, ranking->position) >= 0;
}

unsigned fetch_count_doubts(const struct leader_turn *turn, const struct report *report, int32_t from)
{
    bool timed_out =
        turn->view->last_fetcher == report->node_id && turn->now_us - turn->view->last_fetch_us < FETCH_REPORT_US;

    return (unsigned)timed_out + (problems_obstacle(&report->problems) != NULL) +
           (problems_upstream(&report->problems, from) != NULL);
}

static bool fetch_prefers(const struct leader_turn *turn, const struct report *left, const struct report *right,
                          int32_t from)
{
    unsigned left_doubts = fetch_count_doubts(turn, left, from);
    unsigned right_doubts = fetch_count_doubts(turn, right, from);

    return left_doubts != right_doubts ? left_doubts < right_doubts : lsn_cmp(left->fence.end, right->fence.end) > 0;
}

void begin_fetch(struct leader_turn *turn, const struct ranking *ranking, uint32_t among)
{
    const struct cluster *cluster = turn->cluster;
    const struct report *furthest = leader_report(turn, ranking->furthest);
    const struct report *best = NULL;

    if (!furthest || fetch_is_done(turn, ranking))
        return;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = turn->plan->members.members[i].report;
        /* A server that was stopped to read its end of WAL receives nothing (node/steps/closed.c). */
        if (among >> i & 1 && ranking->verdicts[i] == VERDICT_BEHIND && report && report->pg_state == PG_STANDBY &&
            history_contains(&furthest->history, ranking->timeline, report->fence.timeline, report->fence.end) &&
            (!best || fetch_prefers(turn, report, best, ranking->furthest)))
            best = report;
    }
    if (!best)
        return;
    turn->plan->fetch = (struct fetch){
        .token = cluster->token,
        .node_id = best->node_id,
        .from = ranking->furthest,
        .from_barred = fetch_is_barred(turn, ranking->furthest),
        .timeline = ranking->timeline,
        .position = ranking->position,
        .since_us = turn->now_us,
        .reached = best->end,
        .reached_us = turn->now_us,
    };
    turn->plan->wait = (struct wait){ .kind = WAIT_COPY_WAL };
}
