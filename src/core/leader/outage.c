/* outage.c - see outage.h. */
#include "core/leader/outage.h"

#include "core/assess/writer.h"

/* A member that has had no turn for longer has been away, and cannot know the times. */
#define AWAY_US INT64_C(5000000)
#define STANDSTILL_US INT64_C(2000000)   /* a daemon has a turn each second */
#define STALL_MARGIN_US INT64_C(1000000) /* that service_find_stall() adds to failure_timeout */

const struct outage_step_row outage_steps[OUTAGE_STEPS] = {
    [OUTAGE_DETECT] = { "detect", "from the last heartbeat of a healthy primary until the failover began" },
    [OUTAGE_STOP] = { "stop", "until the old primary had stopped, or its lease had expired" },
    [OUTAGE_ELECT] = { "elect", "until a standby was elected, after all reports or an operator's decision" },
    [OUTAGE_LEASE] = { "lease", "until the elected node had its lease" },
    [OUTAGE_PROMOTE] = { "promote", "until it had replayed its WAL and was promoted" },
    [OUTAGE_CONFIRM] = { "confirm", "until commits were confirmed as durability requires" },
};

static const struct report *outage_primary_report(const struct cluster *cluster, const struct peer_report *peers)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);

    return primary ? assess_current(cluster, primary, &peers[primary - cluster->members]) : NULL;
}

static bool outage_commits_are_confirmed(const struct cluster *cluster, const struct report *primary)
{
    const struct requirement *newest = cluster_requirement(cluster);
    uint32_t confirming = 0;

    for (uint32_t i = 0; i < primary->walsender_count; i++)
        confirming += primary->walsenders[i].synchronous && primary->walsenders[i].streaming;
    return !newest || confirming >= newest->k;
}

static bool outage_writer_has_stopped(const struct cluster *cluster, const struct peer_report *peers)
{
    struct assessment members;

    assess(cluster, peers, &members);
    return writer_has_stopped(cluster, &members);
}

/* Returns the step that the cluster is in, or OUTAGE_STEPS if its primary serves. */
static enum outage_step outage_find_step(const struct outage *outage, const struct cluster *cluster,
                                         const struct peer_report *peers, const struct report *primary)
{
    bool current = primary && token_is(primary->token, cluster->token);
    bool in_progress = outage->counted_to_us != 0;

    if (cluster_fenced(cluster))
        return outage_writer_has_stopped(cluster, peers) ? OUTAGE_ELECT : OUTAGE_STOP;
    if (cluster->primary.phase == PRIMARY_ELECTED)
        return current && primary->lease_valid ? OUTAGE_PROMOTE : OUTAGE_LEASE;
    if (cluster->operation.kind == OPERATION_SWITCHOVER && current && primary->fence.stopped)
        return OUTAGE_ELECT;
    if (cluster->operation.kind == OPERATION_SWITCHOVER)
        return in_progress || (current && primary->acting == ACT_STOP && !primary->prepares_stop) ? OUTAGE_STOP
                                                                                                  : OUTAGE_STEPS;
    return !in_progress || (current && outage_commits_are_confirmed(cluster, primary)) ? OUTAGE_STEPS : OUTAGE_CONFIRM;
}

/* Notes the newest sign of a healthy primary that any voter has reported. */
static void outage_note_signs(struct outage *outage, const struct cluster *cluster, const struct peer_report *peers,
                              int64_t now_us)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = peers[i].report;
        if (report && report->primary_seen_us >= 0 && token_is(report->token, cluster->token) &&
            now_us - peers[i].age_us - report->primary_seen_us > outage->served_at_us)
            outage->served_at_us = now_us - peers[i].age_us - report->primary_seen_us;
    }
}

/*
 * A primary keeps renewing its lease while it starts or stalls. It reports a stall once its clients have waited for a
 * known time.
 */
static void outage_note_stall(struct outage *outage, const struct cluster *cluster, const struct report *primary,
                              int64_t now_us)
{
    if (!primary || (primary->pg_state == PG_UNKNOWN && !primary->service.hindered)) {
        /* Its state is not known, but signs that go on for longer than a report is valid show that it serves. */
        if (outage->served_at_us - outage->known_at_us > assess_current_us(cluster))
            outage->stalled_at_us = 0;
        return;
    }
    outage->known_at_us = now_us;
    bool is_down =
        primary->pg_state == PG_STOPPED || primary->pg_state == PG_ORPHANS || primary->pg_state == PG_STARTING;
    if (is_down && outage->stalled_at_us == 0)
        outage->stalled_at_us = outage->served_at_us;
    if (is_down || primary->trouble != TROUBLE_NONE)
        return;
    if (!(primary->service.hindered & ~primary->service.spared & (HINDERED(STALL) | HINDERED(DISK))))
        outage->stalled_at_us = 0;
    else if (outage->stalled_at_us == 0 && primary->service.hindered & HINDERED(STALL))
        outage->stalled_at_us = now_us - assess_current_us(cluster) - STALL_MARGIN_US;
}

/* After its own standstill, a member gets old messages that look new. They do not show when an outage has begun. */
static bool outage_was_away(struct outage *outage, int64_t now_us)
{
    if (outage->observed_at_us != 0 && now_us - outage->observed_at_us > STANDSTILL_US)
        outage->returned_at_us = now_us;
    outage->observed_at_us = now_us;
    return outage->returned_at_us != 0 && now_us - outage->returned_at_us < STANDSTILL_US;
}

bool outage_observe(struct outage *outage, const struct cluster *cluster, const struct peer_report peers[MEMBERS_MAX],
                    int64_t now_us)
{
    const struct report *primary = outage_primary_report(cluster, peers);
    enum outage_step step = outage_find_step(outage, cluster, peers, primary);

    if (outage_was_away(outage, now_us) && cluster->operation.kind != OPERATION_SWITCHOVER) {
        outage->served_at_us = 0;
        if (outage->counted_to_us == 0)
            return false;
    }
    if (cluster_follows(cluster)) { /* months as a standby cluster are no outage */
        *outage = (struct outage){ 0 };
        return false;
    }
    if (outage->counted_to_us == 0 && step == OUTAGE_STEPS) {
        outage_note_signs(outage, cluster, peers, now_us);
        outage_note_stall(outage, cluster, primary, now_us);
        return false;
    }
    if (outage->counted_to_us == 0) {
        const bool planned = cluster->operation.kind == OPERATION_SWITCHOVER;
        if (outage->served_at_us == 0 || (step > OUTAGE_ELECT && !planned))
            return false;
        const bool stalled = outage->stalled_at_us != 0 && outage->stalled_at_us < outage->served_at_us;
        int64_t detect_us =
            cluster_fenced(cluster) ? now_us - (stalled ? outage->stalled_at_us : outage->served_at_us) : 0;
        *outage = (struct outage){ .counted_to_us = now_us, .step = step, .step_us[OUTAGE_DETECT] = detect_us };
        return false;
    }
    if (now_us - outage->counted_to_us > AWAY_US) {
        *outage = (struct outage){ 0 };
        return false;
    }
    outage->step_us[outage->step] += now_us - outage->counted_to_us;
    outage->step = step;
    outage->counted_to_us = step == OUTAGE_STEPS ? 0 : now_us;
    if (step == OUTAGE_STEPS)
        outage->token = cluster->token;
    return step == OUTAGE_STEPS;
}

int64_t outage_total_us(const struct outage *outage)
{
    int64_t total_us = 0;

    for (int step = 0; step < OUTAGE_STEPS; step++)
        total_us += outage->step_us[step];
    return total_us;
}
