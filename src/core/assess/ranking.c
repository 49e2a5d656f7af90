/* ranking.c - orders the members by the WAL that they hold. The reasoning is in coverage.h. */
#include "core/assess/ranking.h"

#include "core/log/generation.h"
#include "core/wal/history.h"
#include "core/wal/wal_held.h"

#define REPLAY_STEP_BYTES (16u << 20) /* less than this is replayed in a moment */

/* The WAL that this member reported is the cluster's own. Its history comes from a separate status query, which may be
 * newer, so the history counts only if it is of the same timeline. */
static bool ranking_owns_wal(const struct cluster *cluster, const struct assessed *row)
{
    static const struct history none;
    bool same = row->report->timeline.no == row->fence.timeline.no;

    return cluster_owns_wal(cluster, same ? &row->report->history : &none, row->fence.timeline) &&
           !generation_disowns(cluster, row->member, (struct wal_point){ row->fence.timeline, row->fence.end });
}

/* Why this member's report does not count, before the members are compared. VERDICT_READY: it counts. */
static enum verdict judge_report(const struct cluster *cluster, const struct assessed *row, struct token fence_token)
{
    const struct member *member = row->member;
    const struct report *report = row->report;

    if (member->kind == NODE_WITNESS)
        return VERDICT_WITNESS;
    if (!report || !token_is(row->fence.token, fence_token))
        return VERDICT_SILENT;
    if (report->system_identifier != 0 && report->system_identifier != cluster->system_identifier)
        return VERDICT_SYSTEM;
    if (!row->fence.data || report->system_identifier == 0 || part_is_behind(&member->part) ||
        member->part.work == PART_UNDO)
        return VERDICT_NO_DATA;
    if (member->directory.no == 0 || !directory_is(row->fence.directory, member->directory))
        return VERDICT_DIRECTORY;
    if (member->written_off)
        return VERDICT_WRITTEN_OFF;
    if (report->timeline_unknown || row->fence.timeline.no > cluster->timeline_max.no)
        return VERDICT_TIMELINE_UNKNOWN;
    if (!ranking_owns_wal(cluster, row))
        return VERDICT_FOREIGN;
    return VERDICT_READY;
}

/* The member has reported less WAL than it had: by its own high-water mark, or by the election that it has won. */
static bool ranking_is_short(const struct cluster *cluster, const struct assessed *row)
{
    const struct wal_point end = { row->fence.timeline, row->fence.end };

    return row->report->wal_check.is_short || elect_falls_short(cluster, row->member->directory, end);
}

/* An accepted loss lets damaged nodes rank. WAL of another origin ranks only if it is what the operator has chosen. */
static bool ranking_is_accepted(const struct cluster *cluster, const struct assessed *row)
{
    const struct overrides *words = &cluster->operation.overrides;

    return words->accepted && (!row->report->comparison.foreign ||
                               (row->fence.timeline.no == words->timeline.no && row->fence.end.at == words->lsn.at));
}

static bool ranking_disagree(const struct report *left, const struct report *right)
{
    return wal_answer_find(&left->comparison, right->node_id, right->comparison.last) == MATCH_DIFFERENT ||
           wal_answer_find(&right->comparison, left->node_id, left->comparison.last) == MATCH_DIFFERENT;
}

/*
 * Takes out the standbys whose WAL differs from another member's, because their positions cannot be ranked (G3.22).
 * Between two standbys, only one that was seen to stream stays. `by_primary` compares them with the replaced primary
 * instead, which has written this timeline.
 */
static void ranking_drop_disputed(const struct cluster *cluster, const struct assessment *assessment, bool by_primary,
                                  enum verdict verdicts[MEMBERS_MAX])
{
    for (uint32_t i = 0; i < cluster->member_count && !cluster->operation.overrides.accepted; i++) {
        const struct assessed *row = &assessment->members[i];
        if (row->primary || (verdicts[i] != VERDICT_READY && verdicts[i] != VERDICT_DELAYED) ||
            (row->report->comparison.watched && !by_primary))
            continue;
        for (const struct assessed *other = assessment->members; other < assessment->members + assessment->count;
             other++)
            if (other->report && other->primary == by_primary && !other->member->written_off &&
                !wal_check_is_damaged(other->report->wal_check) && ranking_disagree(row->report, other->report))
                verdicts[i] = VERDICT_DAMAGED;
    }
}

/*
 * The replaced primary has run by hand, and cannot be compared any more (G3.24). It may lack acknowledged commits, but
 * it may as well have them all, and days of later writes. Only an operator can know which copy to keep.
 */
static bool ranking_awaits_choice(const struct cluster *cluster, const struct assessment *assessment)
{
    const struct assessed *replaced = assessment_member(assessment, cluster->primary.node_id);

    return replaced && replaced->report && replaced->report->comparison.suspect && !replaced->member->written_off &&
           !cluster->operation.overrides.accepted;
}

/*
 * The replaced winner has not served, so each acknowledged commit lies before the position that it was elected with.
 * Any member that has this position can take its place, although no requirement may name that member (G3.19).
 */
static bool ranking_replaces_winner(const struct cluster *cluster, const struct assessment *assessment,
                                    const struct fence_report *most)
{
    const struct primary *primary = &cluster->primary;
    const struct assessed *winner = assessment_member(assessment, primary->node_id);

    return primary->phase == PRIMARY_ELECTED && winner && winner->fence.unserved &&
           token_is(winner->fence.token, cluster->token) &&
           wal_point_cmp((struct wal_point){ most->timeline, most->end },
                         (struct wal_point){ primary->from_timeline, primary->position }) >= 0;
}

static int compare_wal(const struct fence_report *left, const struct fence_report *right)
{
    return wal_held_cmp((struct wal_held){ .timeline = left->timeline, .end = left->end },
                        (struct wal_held){ .timeline = right->timeline, .end = right->end });
}

/* The members in the ranking meet all requirements. First puts the members with the verdict `added` into the ranking.
 */
static bool ranking_check_coverage(const struct cluster *cluster, enum verdict verdicts[MEMBERS_MAX],
                                   enum verdict added)
{
    struct directory_id reported[MEMBERS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (verdicts[i] == added)
            verdicts[i] = VERDICT_READY;
        if (verdicts[i] == VERDICT_READY)
            reported[count++] = cluster->members[i].directory;
    }
    return requirements_met(cluster, reported, count);
}

struct order {
    const struct cluster *cluster;
    const struct assessment *assessment;
    int32_t preferred;
    uint32_t avoid;
    char location[NAME_SIZE]; /* of the replaced primary */
};

/* A server that is no running standby has to start, and to replay all WAL since its last checkpoint. */
static uint64_t ranking_replay_steps(const struct report *report)
{
    return report && report->pg_state == PG_STANDBY ? assess_unreplayed(report) / REPLAY_STEP_BYTES : UINT64_MAX;
}

static uint32_t ranking_weigh(const struct report *report)
{
    return report ? hindrances_weigh(report->service.hindered) : 0;
}

/*
 * Of two members with the same WAL, the left one is preferred. One with a flaw (fitness.h) comes last, and one with
 * a fault of its host would only hand over again.
 * The old primary's location comes before the priority:
 * its clients are near, and priorities then order the standbys of each location. So a standby elsewhere wins only if it
 * has more WAL, if an operator wants it, or if no standby at that location can be elected or the one there has just
 * failed. Where the settings prefer neither, the one with less WAL to replay is promoted sooner.
 */
static bool ranking_goes_first(const struct order *order, uint32_t left, uint32_t right)
{
    const struct member *a = &order->cluster->members[left];
    const struct member *b = &order->cluster->members[right];
    bool a_near = strcmp(a->location, order->location) == 0;
    bool b_near = strcmp(b->location, order->location) == 0;
    bool a_plain = member_may_confirm(a) && a->replication.upstream == 0;
    bool b_plain = member_may_confirm(b) && b->replication.upstream == 0;
    bool a_avoid = order->avoid >> left & 1;
    bool b_avoid = order->avoid >> right & 1;
    uint64_t a_steps = ranking_replay_steps(order->assessment->members[left].report);
    uint64_t b_steps = ranking_replay_steps(order->assessment->members[right].report);
    uint32_t a_faults = ranking_weigh(order->assessment->members[left].report);
    uint32_t b_faults = ranking_weigh(order->assessment->members[right].report);
    enum flaw_weight a_flaw = fitness_weigh(order->assessment->members[left].flaw);
    enum flaw_weight b_flaw = fitness_weigh(order->assessment->members[right].flaw);

    if (a_avoid != b_avoid)
        return b_avoid;
    if (reinit_clones(&a->reinit) != reinit_clones(&b->reinit))
        return reinit_clones(&b->reinit);
    if ((a->node_id == order->preferred) != (b->node_id == order->preferred))
        return a->node_id == order->preferred;
    if (a->nominated != b->nominated)
        return a->nominated;
    if (a_flaw != b_flaw)
        return a_flaw < b_flaw;
    if (a_faults != b_faults)
        return a_faults < b_faults;
    if (a_near != b_near)
        return a_near;
    if (a->priority != b->priority)
        return a->priority > b->priority;
    if (a_plain != b_plain)
        return a_plain;
    if (a_steps != b_steps)
        return a_steps < b_steps;
    return a->node_id < b->node_id;
}

static struct order ranking_make_order(const struct cluster *cluster, const struct assessment *assessment,
                                       int32_t preferred, uint32_t avoid)
{
    struct order order = { .cluster = cluster, .assessment = assessment, .preferred = preferred, .avoid = avoid };
    const struct member *replaced = cluster_member(cluster, cluster->primary.node_id);

    if (replaced)
        (void)text_copy(order.location, sizeof order.location, replaced->location);
    return order;
}

bool ranking_prefers(const struct cluster *cluster, const struct assessment *assessment, uint32_t left, uint32_t right)
{
    struct order order = ranking_make_order(cluster, assessment, 0, 0);

    return ranking_goes_first(&order, left, right);
}

static int find_furthest(const struct cluster *cluster, const struct assessment *assessment,
                         const enum verdict verdicts[MEMBERS_MAX])
{
    int furthest = -1;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (verdicts[i] != VERDICT_READY)
            continue;
        if (furthest < 0 || compare_wal(&assessment->members[i].fence, &assessment->members[furthest].fence) > 0)
            furthest = (int)i;
    }
    return furthest;
}

/*
 * The standbys that have reported hold every acknowledged commit. A delayed standby ranks only if they do not without
 * it, or if an operator has agreed to keep what it holds (ranking_most_advanced()). Otherwise a failover could wait
 * until another standby has copied its WAL.
 */
static bool ranking_check_standbys(const struct cluster *cluster, const struct assessment *assessment,
                                   enum verdict verdicts[MEMBERS_MAX], bool async)
{
    static const struct fence_report nothing;
    bool covered = ranking_check_coverage(cluster, verdicts, VERDICT_READY);
    int furthest = find_furthest(cluster, assessment, verdicts);
    const struct fence_report *most = furthest < 0 ? &nothing : &assessment->members[furthest].fence;

    covered = covered || ranking_replaces_winner(cluster, assessment, most);
    if ((covered || async) && !cluster->operation.overrides.accepted &&
        !overrides_keep_more(cluster, most->timeline, most->end))
        return covered;
    return ranking_check_coverage(cluster, verdicts, VERDICT_DELAYED) || covered;
}

/* Up to which position this member has the replaced primary's WAL. A position on another timeline does not tell that
 * by itself. */
static struct lsn shared_end(const struct cluster *cluster, const struct assessed *row)
{
    const struct primary *primary = &cluster->primary;
    const struct report *report = row->report;
    const struct fence_report *own = &row->fence;

    if (own->timeline.no == primary->timeline.no)
        return own->end;
    /* The member's timeline began after the position that the primary was elected with. So the member has all WAL up to
     * that position, and none that the primary wrote later. */
    if (own->timeline.no > primary->from_timeline.no && report->timeline.no == own->timeline.no &&
        history_contains(&report->history, own->timeline, primary->from_timeline, primary->position))
        return primary->position;
    if (own->timeline.no != primary->from_timeline.no)
        return (struct lsn){ 0 };
    return lsn_cmp(own->end, primary->position) < 0 ? own->end : primary->position;
}

static bool lags_too_far(const struct cluster *cluster, const struct assessed *row, struct lsn async_lsn)
{
    return shared_end(cluster, row).at + cluster->policy.maximum_lag_on_failover_bytes < async_lsn.at;
}

/* Why this member is not elected although its report counts, or VERDICT_READY. */
static enum verdict may_lead(const struct cluster *cluster, const struct assessed *row,
                             const struct fence_report *furthest, struct lsn async_lsn)
{
    enum verdict permitted = assess_may_be_elected(row->member, row->report);

    /* The replaced primary may go on as primary, even with priority 0, manual failover or a flaw. */
    if (permitted != VERDICT_READY && (!row->primary || permitted == VERDICT_UNREGISTERED))
        return permitted;
    if (compare_wal(&row->fence, furthest) != 0)
        return VERDICT_BEHIND;
    return lags_too_far(cluster, row, async_lsn) ? VERDICT_LAG_LIMIT : VERDICT_READY;
}

static void ranking_choose_winner(const struct cluster *cluster, const struct assessment *assessment,
                                  const struct order *order, struct lsn async_lsn, struct ranking *ranking)
{
    int furthest = find_furthest(cluster, assessment, ranking->verdicts);
    int winner = -1;

    if (furthest < 0)
        return;
    const struct fence_report *most = &assessment->members[furthest].fence;
    ranking->furthest = cluster->members[furthest].node_id;
    ranking->timeline = most->timeline;
    ranking->position = most->end;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (ranking->verdicts[i] != VERDICT_READY)
            continue;
        ranking->verdicts[i] = may_lead(cluster, &assessment->members[i], most, async_lsn);
        if (ranking->verdicts[i] == VERDICT_READY && (winner < 0 || ranking_goes_first(order, i, (uint32_t)winner)))
            winner = (int)i;
    }
    if (winner < 0) {
        /* More WAL is missing than maximum_lag_on_failover allows, and no other member is known to have it. */
        ranking->covered = ranking->covered && !lags_too_far(cluster, &assessment->members[furthest], async_lsn);
        return;
    }
    ranking->verdicts[winner] = VERDICT_WINNER;
    ranking->winner = cluster->members[winner].node_id;
    ranking->furthest = ranking->winner;
}

/* An override outlives the leader that asked for it: no node is elected with less data than the operator agreed to keep
 * (G6). */
static void ranking_apply_overrides(const struct cluster *cluster, struct ranking *ranking)
{
    if (ranking->furthest == 0 || !overrides_keep_more(cluster, ranking->timeline, ranking->position))
        return;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (ranking->verdicts[i] == VERDICT_WINNER)
            ranking->verdicts[i] = VERDICT_READY;
    ranking->less = true;
    ranking->covered = false;
    ranking->winner = 0;
    ranking->furthest = 0;
}

/* A member has this verdict. */
static bool ranking_has(const struct cluster *cluster, const struct ranking *ranking, enum verdict verdict)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (ranking->verdicts[i] == verdict)
            return true;
    return false;
}

/* An operator has chosen a standby that ranks, and has accepted the loss of what only the replaced primary holds. */
static bool ranking_passes_over_primary(const struct cluster *cluster, const struct ranking *ranking)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].nominated && ranking->verdicts[i] == VERDICT_READY)
            return cluster->operation.overrides.accepted;
    return false;
}

void ranking_make(const struct cluster *cluster, const struct assessment *assessment, struct token fence_token,
                  int32_t preferred, uint32_t avoid, struct lsn async_lsn, struct ranking *ret_ranking)
{
    struct ranking ranking = { 0 };
    struct order order = ranking_make_order(cluster, assessment, preferred, avoid);

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        ranking.verdicts[i] = judge_report(cluster, &assessment->members[i], fence_token);
        if (ranking.verdicts[i] == VERDICT_READY && !ranking_is_accepted(cluster, &assessment->members[i]) &&
            ranking_is_short(cluster, &assessment->members[i]))
            ranking.verdicts[i] = VERDICT_DAMAGED;
        else if (ranking.verdicts[i] == VERDICT_READY && cluster->members[i].node_id == cluster->primary.node_id)
            ranking.verdicts[i] = change_prefers(cluster) != 0 ? VERDICT_READY : VERDICT_REPLACED;
        else if (ranking.verdicts[i] == VERDICT_READY && cluster->members[i].replication.apply_delay_ms != 0 &&
                 !cluster->members[i].nominated)
            ranking.verdicts[i] = VERDICT_DELAYED;
    }
    if (ranking_awaits_choice(cluster, assessment)) {
        ranking.want_primary_data = true;
        *ret_ranking = ranking;
        return;
    }
    ranking_drop_disputed(cluster, assessment, false, ranking.verdicts);
    bool standbys_cover = ranking_check_standbys(cluster, assessment, ranking.verdicts, async_lsn.at != 0);
    if (!standbys_cover)
        ranking_drop_disputed(cluster, assessment, true, ranking.verdicts);
    ranking.covered = standbys_cover || async_lsn.at != 0 || ranking_passes_over_primary(cluster, &ranking);
    if (!ranking.covered) {
        ranking.want_primary_data = true;
        ranking.covered = ranking_check_coverage(cluster, ranking.verdicts, VERDICT_REPLACED) ||
                          cluster->operation.overrides.accepted;
    }
    if (ranking.covered) {
        struct ranking standbys = ranking;
        ranking_choose_winner(cluster, assessment, &order, async_lsn, &ranking);
        ranking_apply_overrides(cluster, &ranking);
        if (ranking.winner == 0) {
            /*
             * None of these members may become primary. So the replaced primary itself is ranked as well, once it has
             * reported its end of WAL. The lag limit does not apply then: the winner holds at least as much as it.
             */
            ranking.want_primary_data = true;
            standbys.want_primary_data = true;
            bool has_reported = ranking_check_coverage(cluster, standbys.verdicts, VERDICT_REPLACED);
            ranking_choose_winner(cluster, assessment, &order, has_reported ? (struct lsn){ 0 } : async_lsn, &standbys);
            ranking_apply_overrides(cluster, &standbys);
            ranking = standbys.winner != 0 ? standbys : ranking;
            /* Write-offs may empty a requirement, which is then met without a report. Only an override helps. */
            bool excluded = ranking_has(cluster, &standbys, VERDICT_WRITTEN_OFF) ||
                            ranking_has(cluster, &standbys, VERDICT_DAMAGED);
            if (standbys.less || (standbys.furthest == 0 && excluded)) {
                ranking.covered = false;
                ranking.less = standbys.less;
            }
        }
    }
    *ret_ranking = ranking;
}

uint32_t ranking_lacks_answer(const struct cluster *cluster, const struct assessment *assessment,
                              const struct ranking *ranking)
{
    const struct assessed *most = assessment_member(assessment, ranking->furthest);
    uint32_t lacking = 0;

    if (!most || most->primary || most->report->comparison.watched || cluster->operation.overrides.accepted)
        return 0;
    for (const struct assessed *row = assessment->members; row < assessment->members + assessment->count; row++) {
        const enum verdict verdict = judge_report(cluster, row, cluster->token);
        /* With async, the election needs no data of the replaced primary, which names its record once it has stopped.
         */
        const bool named =
            verdict == VERDICT_READY || (verdict == VERDICT_NO_DATA && row->primary && row->fence.stopped);
        if (row == most || !named || row->report->comparison.last.end.at == 0)
            continue;
        if (wal_answer_find(&most->report->comparison, row->member->node_id, row->report->comparison.last) ==
            MATCH_PENDING)
            lacking |= 1U << (row - assessment->members) | 1U << (most - assessment->members);
    }
    return lacking;
}

int32_t ranking_most_advanced(const struct cluster *cluster, const struct assessment *assessment, int32_t chosen,
                              struct timeline *ret_timeline, struct lsn *ret_end)
{
    enum verdict verdicts[MEMBERS_MAX] = { 0 };
    static const enum verdict resorts[] = { VERDICT_READY, VERDICT_DAMAGED, VERDICT_WRITTEN_OFF };
    int most = -1;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct assessed *row = &assessment->members[i];
        const bool wanted = row->member->nominated && (chosen == 0 || chosen == row->member->node_id);
        verdicts[i] = judge_report(cluster, row, cluster->token);
        if (verdicts[i] == VERDICT_READY && row->report->comparison.foreign && !wanted)
            verdicts[i] = VERDICT_DAMAGED;
    }
    for (size_t resort = 0; resort < ARRAY_LEN(resorts) && most < 0; resort++) {
        for (uint32_t i = 0; i < cluster->member_count; i++)
            verdicts[i] = verdicts[i] == resorts[resort] ? VERDICT_READY : verdicts[i];
        most = find_furthest(cluster, assessment, verdicts);
    }
    if (most < 0)
        return 0;
    *ret_timeline = assessment->members[most].fence.timeline;
    *ret_end = assessment->members[most].fence.end;
    return cluster->members[most].node_id;
}
