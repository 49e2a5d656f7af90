/*
 * async.c - with durability = async, a failover gives up no commits that a reachable node can still hand over (G4.5).
 *
 * The lag limit says how much may be lost, but that is no reason to lose it. So the election waits for a node whose
 * daemon answers and shows more WAL than the winner has. The wait is limited, because that node's disk may have failed.
 */
#include "core/leader/leader.h"
#include "core/wal/wal_held.h"

/* The node shows WAL that the winner lacks, and that the winner would not get as the old primary's tail. */
static bool async_has_more(const struct leader_turn *turn, const struct assessed *row, struct lsn last_lsn)
{
    const struct ranking *ranking = &turn->plan->ranking;
    const struct report *report = row->report;
    const struct wal_point winner = { ranking->timeline,
                                      { ranking->position.at + (row->primary ? TAIL_BYTES_MAX : 0) } };

    if (!report || report->pg_state == PG_ABSENT || report->pg_needs_wal || wal_check_is_damaged(report->wal_check) ||
        report->wal_check.unstartable || row->member->written_off || row->member->replication.apply_delay_ms != 0 ||
        !directory_is(report->directory, row->member->directory) ||
        !cluster_owns_wal(turn->cluster, &report->history, report->timeline))
        return false;
    /* A stopped server shows only its last checkpoint. */
    const struct lsn end = lsn_max(report->end, row->primary ? last_lsn : report->stored.end);
    return wal_point_cmp((struct wal_point){ report->timeline, end }, winner) > 0;
}

bool leader_awaits_more_wal(struct leader_turn *turn, uint32_t avoid, struct lsn last_lsn)
{
    const struct cluster *cluster = turn->cluster;
    struct ranking *ranking = &turn->plan->ranking;
    const struct member *winner = cluster_member(cluster, ranking->winner);
    bool awaited = false;

    if (!winner || winner->nominated || winner->node_id == cluster->primary.node_id ||
        cluster->primary.phase != PRIMARY_ACTIVE)
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct assessed *row = &turn->plan->members.members[i];
        const enum verdict verdict = ranking->verdicts[i];
        if (!async_has_more(turn, row, last_lsn))
            continue;
        if (verdict == VERDICT_REPLACED) {
            /* The old primary has reported, so the rule for synchronous commits can be met. */
            ranking_make(cluster, &turn->plan->members, cluster->token, 0, avoid, (struct lsn){ 0 }, ranking);
            return false;
        }
        ranking->want_primary_data = ranking->want_primary_data || row->primary;
        awaited = awaited || verdict == VERDICT_SILENT || verdict == VERDICT_NO_DATA;
    }
    return awaited && leader_wait(turn, wait_since(WAIT_REPORTS, &cluster->policy, turn->view->operation_since_us));
}
