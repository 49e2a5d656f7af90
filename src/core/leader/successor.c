/* successor.c - judges whether a failover would find a successor for the primary. */
#include "core/leader/leader.h"

/*
 * Could a standby be elected if a FENCE came now? The reachable standbys together must hold all acknowledged commits.
 */
bool leader_can_replace(const struct leader_turn *turn)
{
    const struct assessment *members = &turn->plan->members;
    struct directory_id reachable[MEMBERS_MAX];
    uint32_t count = 0;
    bool electable = false;

    for (uint32_t i = 0; i < members->count; i++) {
        if (members->members[i].primary || !members->members[i].holds_data)
            continue;
        reachable[count++] = members->members[i].member->directory;
        electable = electable || members->members[i].verdict == VERDICT_READY;
    }
    return electable && (cluster_is_async(turn->cluster) || requirements_met(turn->cluster, reachable, count));
}

/*
 * Returns whether this standby's disk fails, as when shared storage pauses. One that has only just recovered still
 * counts, because the primary's recovery may be reported a moment later.
 */
static bool standby_hangs(const struct assessed *row)
{
    const struct report *report = row->report;

    return row->lacks_log || report->service.hindered & (HINDERED(DISK) | HINDERED(OWN_FILES)) ||
           (report->service.unsure && report->pg_state == PG_STANDBY);
}

bool leader_standbys_hang(const struct leader_turn *turn)
{
    const struct assessment *members = &turn->plan->members;

    for (const struct assessed *row = members->members; row < members->members + members->count; row++)
        if (row->verdict == VERDICT_READY && row->report && !standby_hangs(row))
            return false;
    return true;
}
