/* silence.c - see silence.h. */
#include "core/leader/silence.h"

#include "core/words/wait.h"

#define MS INT64_C(1000)
#define REMEMBERED_US (MS * 1000 * 3600 * 24 * 7)
#define KNOCKS_PER_TIMEOUT 3
#define FIRST_KNOCK_EIGHTHS 3 /* of failure_timeout */
#define KNOCK_TRIP_MAX_US (1500 * MS)
#define WAL_GAP_TIMEOUTS 3 /* on a congested link, WAL arrives in bursts */

static int64_t later_us(int64_t left_us, int64_t right_us)
{
    return left_us > right_us ? left_us : right_us;
}

static int64_t sooner_us(int64_t left_us, int64_t right_us)
{
    return left_us < right_us ? left_us : right_us;
}

static uint32_t silence_ms(int64_t us)
{
    return (uint32_t)sooner_us(us / MS, UINT32_MAX);
}

static const struct peer_report *silence_find_peer(const struct cluster *cluster,
                                                   const struct peer_report peers[MEMBERS_MAX], int32_t node_id)
{
    const struct member *member = cluster_member(cluster, node_id);

    return member && peers[member - cluster->members].report ? &peers[member - cluster->members] : NULL;
}

static bool silence_is_watched(const struct cluster *cluster)
{
    return cluster->primary.phase == PRIMARY_ACTIVE && cluster->operation.kind == OPERATION_NONE &&
           cluster->pause != PAUSE_ON;
}

/* -- this member's own absence ------------------------------------------------------------------------------------ */

static bool silence_hears_majority(const struct cluster *cluster, const struct peer_report peers[MEMBERS_MAX])
{
    uint32_t heard = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        heard += cluster->members[i].voter && peers[i].report && assess_is_recent(cluster, peers[i].age_us);
    return heard >= cluster_majority(cluster);
}

/*
 * After a stall, messages wait to be read. After a partition, connections have to be made again. A stream of WAL keeps
 * its connection, and TCP waits up to as long as the partition has lasted before it tries again.
 */
static void silence_observe_absence(struct silence *silence, const struct cluster *cluster,
                                    const struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    int64_t failure_us = assess_current_us(cluster);
    int64_t stood_us = silence->turned_at_us != 0 ? now_us - silence->turned_at_us : 0;
    bool majority = silence_hears_majority(cluster, peers);
    bool cut_off = silence->had_majority && !majority;

    silence->turned_at_us = now_us;
    silence->had_majority = silence->had_majority || majority;
    if (!cut_off && stood_us <= failure_us / 2) {
        silence->away_since_us = 0;
        return;
    }
    if (silence->away_since_us == 0)
        silence->away_since_us = now_us - later_us(stood_us, cut_off ? failure_us : 0);
    /* The limit leaves time for a dial that began during the partition to fail. */
    int64_t excuse_us = cut_off ? wait_limit_us(WAIT_LEADER_AWAY, &cluster->policy) : sooner_us(stood_us, failure_us);
    int64_t stream_us = sooner_us(now_us - silence->away_since_us + excuse_us, policy_stall_us(&cluster->policy));
    silence->back_at_us = now_us;
    silence->excused_until_us = later_us(silence->excused_until_us, now_us + excuse_us);
    silence->streams_due_us = later_us(silence->streams_due_us, now_us + stream_us);
}

/* -- the primary -------------------------------------------------------------------------------------------------- */

/*
 * Returns the end of the primary's lease as the voters count it, because no node can be elected before that. On a
 * congested link, the primary's report is seconds behind the renewal that this member has granted last.
 */
static int64_t silence_find_lease_end(const struct report *primary, int64_t reported_at_us, int64_t granted_at_us)
{
    return later_us(reported_at_us + sooner_us(primary->lease_left_us, LEASE_MS_MAX * MS),
                    sooner_us(granted_at_us, reported_at_us) + sooner_us(primary->lease_length_us, LEASE_MS_MAX * MS));
}

/*
 * A knock needs two round trips: for the connection, and for the answer. A witness need not have access to PostgreSQL,
 * so the nearest standby counts. Its report may then have to travel to the farthest voter.
 */
static int64_t silence_find_knock_trip(const struct cluster *cluster, const struct report *primary)
{
    int64_t nearest_us = INT64_MAX;
    int64_t farthest_us = 0;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        int64_t trip_us = contact_report_find(&primary->contact, member->node_id).round_trip_ms * MS;
        if (!member->voter || member->node_id == cluster->primary.node_id)
            continue;
        farthest_us = later_us(farthest_us, trip_us);
        if (member->kind == NODE_DATA)
            nearest_us = sooner_us(nearest_us, trip_us);
    }
    return sooner_us(2 * sooner_us(nearest_us, farthest_us) + farthest_us / 2, KNOCK_TRIP_MAX_US);
}

static void silence_observe_signs(struct silence *silence, const struct cluster *cluster,
                                  const struct peer_report peers[MEMBERS_MAX], int64_t seen_at_us, int64_t now_us)
{
    const struct peer_report *primary = silence_find_peer(cluster, peers, cluster->primary.node_id);

    silence->signed_at_us = seen_at_us;
    silence->heard_at_us = later_us(silence->heard_at_us, sooner_us(seen_at_us, now_us));
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = assess_current(cluster, &cluster->members[i], &peers[i]);
        int64_t sent_us = now_us - peers[i].age_us;
        if (!report || !token_is(report->token, cluster->token))
            continue;
        if (cluster->members[i].voter && report->primary_seen_us >= 0)
            silence->heard_at_us = later_us(silence->heard_at_us, sent_us - report->primary_seen_us);
        if (report->silence.answered)
            silence->answered_at_us = later_us(silence->answered_at_us, sent_us - report->silence.answered_ms * MS);
    }
    if (!primary)
        return;
    const struct report *last = primary->report;
    silence->heard_at_us = later_us(silence->heard_at_us, now_us - primary->age_us);
    if (last->trouble != TROUBLE_NONE)
        silence->answered_at_us = silence->received_at_us = 0;
    silence->long_lease_us = 0;
    /* A daemon that has just started does not know the lease of the one before it. */
    if (!last->lease_valid || !token_is(last->token, cluster->token))
        return;
    silence->knock_trip_us = silence_find_knock_trip(cluster, last);
    silence->graced = last->silence.grace_ms > 0;
    if (silence->graced && !last->leaving && last->pg_state == PG_PRIMARY && last->trouble == TROUBLE_NONE &&
        last->lease_length_us > assess_current_us(cluster))
        silence->long_lease_us = silence_find_lease_end(last, now_us - primary->age_us, seen_at_us);
    silence->stops_at_us = now_us - primary->age_us + sooner_us(last->lease_left_us, LEASE_MS_MAX * MS) +
                           ((int64_t)last->silence.grace_ms - cluster->policy.guard_kill_time_ms) * MS;
}

/* A standby reports WAL some time after it has arrived. So only growth long after the daemon's last sign counts. */
static void silence_observe_wal(struct silence *silence, const struct cluster *cluster,
                                const struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = assess_current(cluster, &cluster->members[i], &peers[i]);
        if (!report || !report->following || !report->receiver_streaming ||
            report->upstream != cluster->primary.node_id || lsn_cmp(report->end, silence->received) <= 0)
            continue;
        if (silence->received.at != 0 && now_us - silence->heard_at_us > assess_current_us(cluster) * 3 / 2)
            silence->received_at_us = now_us;
        silence->received = report->end;
    }
}

static void silence_keep_longest(uint32_t *longest_ms, int64_t *at_us, int64_t lasted_us, int64_t now_us)
{
    if (silence_ms(lasted_us) <= *longest_ms && now_us - *at_us < REMEMBERED_US)
        return;
    *longest_ms = silence_ms(lasted_us);
    *at_us = now_us;
}

/* Each answer of the server ends a silence of its host, while that of its daemon goes on. */
static void silence_measure(struct silence *silence, const struct cluster *cluster, int64_t heard_at_us,
                            int64_t answered_at_us)
{
    int64_t host_us = later_us(silence->heard_at_us, silence->answered_at_us) - later_us(heard_at_us, answered_at_us);
    int64_t daemon_us = silence->heard_at_us - heard_at_us;
    bool stalled = answered_at_us > heard_at_us && daemon_us >= assess_current_us(cluster);

    silence->measured.host_us = later_us(silence->measured.host_us, host_us);
    silence->measured.daemon_us = later_us(silence->measured.daemon_us, stalled ? daemon_us : 0);
    if (host_us > 0 || stalled)
        silence->measured.after_us = heard_at_us;
}

/* A renewal of the lease, or an answer of the server, may come before the first report of a new daemon. */
static void silence_record_measured(struct silence *silence, const struct peer_report *primary, int64_t now_us)
{
    const bool is_same = primary->report->start_no == silence->measured.start_no;

    if (is_same && now_us - primary->age_us <= silence->measured.after_us)
        return;
    if (is_same) {
        silence_keep_longest(&silence->record.host_ms, &silence->host_at_us, silence->measured.host_us, now_us);
        silence_keep_longest(&silence->record.daemon_ms, &silence->daemon_at_us, silence->measured.daemon_us, now_us);
    }
    silence->measured.start_no = primary->report->start_no;
    silence->measured.host_us = silence->measured.daemon_us = 0;
}

/* The token has changed. If that is a FENCE for a silence, it will be known how long that was when it ends. */
static void silence_observe_token(struct silence *silence, const struct cluster *cluster,
                                  const struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    const struct peer_report *old = silence_find_peer(cluster, peers, cluster->operation.from);
    struct silent_primary *replaced = &silence->record.replaced;
    bool failover = cluster->operation.kind == OPERATION_FAILOVER;
    int64_t failure_us = assess_current_us(cluster);

    if (failover && silence->watched && old && now_us - silence->heard_at_us >= failure_us / 2) {
        *replaced = (struct silent_primary){ .node_id = cluster->operation.from,
                                             .stalled = silence->answered_at_us > silence->heard_at_us &&
                                                        now_us - silence->answered_at_us < failure_us,
                                             .graced = silence->graced };
        silence->awaited.start_no = old->report->start_no;
        silence->awaited.heard_at_us = silence->heard_at_us;
        silence->awaited.fenced_at_us = now_us;
    } else if (!failover || silence->watched || cluster->operation.from != replaced->node_id) {
        *replaced = (struct silent_primary){ 0 };
    }
    replaced->token = replaced->node_id != 0 ? cluster->token : (struct token){ 0 };
    silence->token = cluster->token;
    silence->watched = silence->graced = false;
    silence->answered_at_us = silence->own_answer_at_us = silence->stops_at_us = 0;
    silence->long_lease_us = silence->received_at_us = silence->knock_trip_us = 0;
    silence->received.at = 0;
    silence->measured.host_us = silence->measured.daemon_us = 0;
}

/* The same daemon speaks again, so its host has neither failed nor booted. */
static void silence_observe_return(struct silence *silence, const struct cluster *cluster,
                                   const struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    struct silent_primary *replaced = &silence->record.replaced;
    const struct peer_report *old = silence_find_peer(cluster, peers, replaced->node_id);

    if (old && replaced->silent_ms == 0 && old->report->start_no == silence->awaited.start_no &&
        now_us - old->age_us >= silence->awaited.fenced_at_us && silence->back_at_us < silence->awaited.heard_at_us)
        replaced->silent_ms = silence_ms(now_us - old->age_us - silence->awaited.heard_at_us);
}

void silence_observe(struct silence *silence, const struct cluster *cluster,
                     const struct peer_report peers[MEMBERS_MAX], int64_t seen_at_us, int64_t now_us)
{
    if (cluster->cluster_id == 0)
        return;
    const struct peer_report *primary = silence_find_peer(cluster, peers, cluster->primary.node_id);
    bool watched = silence_is_watched(cluster) && primary && !primary->report->leaving;

    silence_observe_absence(silence, cluster, peers, now_us);
    if (!token_is(silence->token, cluster->token))
        silence_observe_token(silence, cluster, peers, now_us);
    int64_t heard_at_us = silence->heard_at_us;
    int64_t answered_at_us = silence->answered_at_us;
    silence->answered_at_us = later_us(answered_at_us, silence->own_answer_at_us);
    silence_observe_signs(silence, cluster, peers, seen_at_us, now_us);
    silence_observe_wal(silence, cluster, peers, now_us);
    /* Only a member that hears the primary itself measures a gap. One that has just replayed its log reports an old
     * promotion as a sign of life, although the primary may be dead. */
    bool hearsay =
        watched && silence->heard_at_us > later_us(heard_at_us, later_us(seen_at_us, now_us - primary->age_us));
    if (watched && silence->watched && heard_at_us > silence->excused_until_us && !hearsay)
        silence_measure(silence, cluster, heard_at_us, answered_at_us);
    if (primary)
        silence_record_measured(silence, primary, now_us);
    silence_observe_return(silence, cluster, peers, now_us);
    silence->watched = watched;
}

/* -- knocks ------------------------------------------------------------------------------------------------------- */

/* Signs come four times in a failure_timeout. The first knock follows when one of them is half an interval late. */
int64_t silence_knock_at_us(const struct silence *silence, const struct cluster *cluster,
                            const struct peer_report peers[MEMBERS_MAX], int32_t node_id)
{
    const struct peer_report *primary = silence_find_peer(cluster, peers, cluster->primary.node_id);
    int64_t failure_us = assess_current_us(cluster);
    int64_t spoke_at_us = silence->signed_at_us;

    if (!silence_is_watched(cluster) || cluster->primary.node_id == node_id || silence->knocking)
        return INT64_MAX;
    /* A daemon that has just started cannot speak for its server yet. */
    if (primary && primary->report->hello && primary->report->pg_state != PG_UNKNOWN)
        spoke_at_us = later_us(spoke_at_us, silence->turned_at_us - primary->age_us);
    /* Nobody is seen to reach its server. An answer shows that no firewall of its host is the cause (kept.c). */
    if (primary && primary->report->wait.doubt == DOUBT_UNVISITED)
        spoke_at_us = 0;
    return later_us(spoke_at_us + failure_us * FIRST_KNOCK_EIGHTHS / 8,
                    silence->knocked_at_us + failure_us / KNOCKS_PER_TIMEOUT);
}

void silence_observe_knock(struct silence *silence, int64_t now_us)
{
    silence->knocking = true;
    silence->knocked_at_us = now_us;
}

void silence_observe_answer(struct silence *silence, bool answered, int64_t now_us)
{
    silence->knocking = false;
    if (answered && silence->knocked_at_us > silence->awaited.fenced_at_us)
        silence->own_answer_at_us = now_us;
}

int64_t silence_first_answer_us(const struct silence *silence, const struct cluster *cluster)
{
    int64_t failure_us = assess_current_us(cluster);

    return failure_us * FIRST_KNOCK_EIGHTHS / 8 + silence->knock_trip_us + failure_us / 4;
}

int64_t silence_vouched_until_us(const struct silence *silence, const struct cluster *cluster)
{
    int64_t next_answer_us = later_us(assess_current_us(cluster), silence_first_answer_us(silence, cluster));
    int64_t until_us = silence->answered_at_us != 0 ? silence->answered_at_us + next_answer_us : 0;

    if (silence->received_at_us != 0)
        until_us = later_us(until_us, silence->received_at_us + WAL_GAP_TIMEOUTS * assess_current_us(cluster));
    return silence->stops_at_us != 0 ? sooner_us(until_us, silence->stops_at_us) : until_us;
}

void silence_report(const struct silence *silence, const struct cluster *cluster, int64_t now_us,
                    struct silence_report *ret_report)
{
    int64_t age_us = now_us - silence->own_answer_at_us;

    ret_report->answered = silence->own_answer_at_us != 0 && assess_is_recent(cluster, age_us);
    ret_report->answered_ms = ret_report->answered ? silence_ms(age_us) : 0;
    ret_report->record = silence->record;
}
