/* assess.c - see assess.h. */
#include "core/assess/assess.h"

/* This report is of the member's present registration and of its daemon's present start. */
static bool assess_is_of(const struct report *report, const struct member *member)
{
    return report->raft_id == member->raft_id && report->start_no == member->start_no;
}

int64_t assess_current_us(const struct cluster *cluster)
{
    uint32_t timeout_ms = cluster->policy.failure_timeout_ms;

    return (int64_t)(timeout_ms ? timeout_ms : 1) * 1000;
}

bool assess_is_recent(const struct cluster *cluster, int64_t age_us)
{
    return age_us <= assess_current_us(cluster);
}

const struct report *assess_current(const struct cluster *cluster, const struct member *member,
                                    const struct peer_report *peer)
{
    bool current = peer->report && assess_is_of(peer->report, member) && assess_is_recent(cluster, peer->age_us);

    return current ? peer->report : NULL;
}

bool assess_is_fit(const struct report *current)
{
    return current && current->trouble != TROUBLE_NO_SPACE;
}

bool assess_is_unheard(const struct report *current)
{
    return current && problems_find(&current->problems, PROBLEM_KIND_UNHEARD);
}

uint32_t assessment_unheard(const struct assessment *assessment)
{
    uint32_t unheard = 0;

    for (uint32_t i = 0; i < assessment->count; i++)
        unheard |= (uint32_t)assess_is_unheard(assessment->members[i].report) << i;
    return unheard;
}

enum verdict member_may_be_primary(const struct member *member)
{
    if (member->kind == NODE_WITNESS)
        return VERDICT_WITNESS;
    if (!member->registered)
        return VERDICT_UNREGISTERED;
    return member->replication.apply_delay_ms != 0 ? VERDICT_DELAYED : VERDICT_READY;
}

enum verdict member_may_be_elected(const struct member *member)
{
    enum verdict verdict = member_may_be_primary(member);

    if (verdict == VERDICT_DELAYED && member->nominated)
        return VERDICT_READY;
    if (verdict != VERDICT_READY || member->nominated)
        return verdict;
    if (member->priority == 0)
        return VERDICT_PRIORITY;
    return member->manual ? VERDICT_MANUAL : VERDICT_READY;
}

enum verdict assess_may_be_elected(const struct member *member, const struct report *report)
{
    enum verdict verdict = member_may_be_elected(member);

    return verdict == VERDICT_READY && !member->nominated && fitness_find_bar(report) ? VERDICT_WRONG_RESULTS : verdict;
}

/*
 * Why this member's data does not count. VERDICT_READY: it counts. While an operation is open, standbys are detached
 * from the old primary. So it does not matter then which upstream their settings name.
 */
static enum verdict judge_data(const struct cluster *cluster, const struct assessed *row)
{
    const struct member *member = row->member;
    const struct report *report = row->report;

    if (member->kind == NODE_WITNESS)
        return VERDICT_WITNESS;
    if (!report)
        return VERDICT_SILENT;
    if (member->written_off)
        return VERDICT_WRITTEN_OFF;
    if (wal_check_is_damaged(report->wal_check))
        return VERDICT_DAMAGED;
    if (row->primary)
        return cluster_fenced(cluster) ? VERDICT_READY : VERDICT_PRIMARY;
    if (report->pg_state != PG_STANDBY ||
        ((!report->following || report->host_stops) && cluster->operation.kind == OPERATION_NONE))
        return VERDICT_NO_STANDBY;
    if (report->timeline_unknown)
        return VERDICT_TIMELINE_UNKNOWN;
    return directory_is(report->directory, member->directory) ? VERDICT_READY : VERDICT_DIRECTORY;
}

static void assess_member(const struct cluster *cluster, const struct member *member, const struct peer_report *peer,
                          struct assessed *row)
{
    *row = (struct assessed){ .member = member, .primary = member->node_id == cluster->primary.node_id };
    if (peer->report && assess_is_of(peer->report, member))
        row->last = peer->report;
    row->report = assess_current(cluster, member, peer);
    if (row->report)
        row->fence = row->report->fence;
    row->detached_us = peer->detached_us;
    row->unseen_us = peer->unseen_us;
    row->unfit_us = peer->unfit_us;
    row->catches_up = peer->catches_up;
    row->on_probation = peer->on_probation;
    row->lacks_log = peer->lacks_log;
    row->fails_log = peer->fails_log;
    row->misses = peer->misses;
    row->lossy_links = peer->lossy_links;
    row->loses_packets = peer->loses_packets;
    row->verdict = judge_data(cluster, row);
    row->holds_data = row->verdict == VERDICT_READY;
    row->streams = row->holds_data && row->report->following && row->report->receiver_streaming;
    /* The replaced primary may always be elected again. */
    if (row->holds_data && !row->primary)
        row->verdict = assess_may_be_elected(member, row->report);
}

/* Gives each flaw in this member's report to the member that has it. Only a node itself can bar its election. */
static void assess_flaws(const struct cluster *cluster, const struct assessed *reporter, struct assessment *assessment)
{
    const struct problems *problems = &reporter->report->problems;

    for (const struct problem *problem = problems->list; problem < problems->list + problems->count; problem++) {
        const struct flaw *flaw = fitness_find_flaw(problem->name);
        if (!flaw || (flaw->weight == FLAW_WRONG_RESULTS && problem->node_id != 0))
            continue;
        const struct member *subject =
            cluster_member(cluster, fitness_find_subject(problem, reporter->member->node_id, reporter->primary));
        /* The primary is the standard for the others, and no standby is. */
        if (!subject || (subject != reporter->member && !reporter->primary))
            continue;
        struct assessed *row = &assessment->members[subject - cluster->members];
        row->flaw = fitness_pick_worse(row->flaw, flaw);
    }
}

void assess(const struct cluster *cluster, const struct peer_report peers[MEMBERS_MAX], struct assessment *ret)
{
    ret->count = cluster->member_count;
    for (uint32_t i = 0; i < ret->count; i++)
        assess_member(cluster, &cluster->members[i], &peers[i], &ret->members[i]);
    for (uint32_t i = 0; i < ret->count; i++)
        if (ret->members[i].report && cluster->members[i].kind == NODE_DATA)
            assess_flaws(cluster, &ret->members[i], ret);
}

const struct assessed *assessment_member(const struct assessment *assessment, int32_t node_id)
{
    for (uint32_t i = 0; i < assessment->count; i++)
        if (assessment->members[i].member->node_id == node_id)
            return &assessment->members[i];
    return NULL;
}

const struct report *assessment_report(const struct assessment *assessment, int32_t node_id)
{
    const struct assessed *row = assessment_member(assessment, node_id);

    return row ? row->report : NULL;
}

bool assessment_loses_packets(const struct assessment *assessment, int32_t node_id)
{
    const struct assessed *row = assessment_member(assessment, node_id);

    return row && row->loses_packets;
}

bool assessment_link_is_lossy(const struct assessment *assessment, int32_t one_id, int32_t other_id)
{
    const struct assessed *one = assessment_member(assessment, one_id);
    const struct assessed *other = assessment_member(assessment, other_id);

    return one && other &&
           (one->loses_packets || other->loses_packets || one->lossy_links >> (other - assessment->members) & 1);
}

const char *verdict_text(enum verdict verdict)
{
    static const char *const texts[] = {
        [VERDICT_WINNER] = "is the new primary",
        [VERDICT_READY] = "could become primary, but another node is preferred",
        [VERDICT_SILENT] = "has not reported since the failover began",
        [VERDICT_NO_DATA] = "has not reported its end of WAL yet",
        [VERDICT_BEHIND] = "another node has more WAL",
        [VERDICT_WITNESS] = "is a witness and has no data",
        [VERDICT_PRIORITY] = "its priority is 0",
        [VERDICT_MANUAL] = "its setting failover is manual",
        [VERDICT_DELAYED] = "it is a delayed standby (recovery_min_apply_delay)",
        [VERDICT_UNREGISTERED] = "is not registered",
        [VERDICT_FOREIGN] = "was promoted by hand: its WAL does not belong to the cluster",
        [VERDICT_TIMELINE_UNKNOWN] = "its raftmgrd does not know the timeline of its WAL yet",
        [VERDICT_DIRECTORY] = "its data directory is not the one that the cluster knows",
        [VERDICT_LAG_LIMIT] = "is further behind than maximum_lag_on_failover",
        [VERDICT_REPLACED] = "is the primary that is being replaced",
        [VERDICT_SYSTEM] = "its data directory belongs to another PostgreSQL system",
        [VERDICT_WRITTEN_OFF] = "its data was given up by an operator",
        [VERDICT_PRIMARY] = "is the primary",
        [VERDICT_NO_STANDBY] = "its PostgreSQL is not a running standby of the primary",
        [VERDICT_DAMAGED] = "may lack WAL that it had flushed, or have WAL of its own",
        [VERDICT_WRONG_RESULTS] = "would give wrong results",
    };

    assert((size_t)verdict < ARRAY_LEN(texts));
    return texts[verdict];
}

uint64_t assess_unreplayed(const struct report *report)
{
    bool known = report && report->pg_state == PG_STANDBY && report->replayed.at != 0;

    return known && report->end.at > report->replayed.at ? report->end.at - report->replayed.at : 0;
}
