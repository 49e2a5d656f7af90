/* memory.c - see memory.h. */
#include "core/leader/memory.h"

#define WINNER_ANEW_US 60000000
#define CATCH_UP_PAUSE_US 5000000 /* a standby that catches up may flush only at the end of each segment */
#define TRANSFERS_MAX 8
#define TRANSFERS_FORGOTTEN_US (3600 * INT64_C(1000000))

void leader_observe_raft(struct leader_view *view, const struct raft_status *seen, int64_t now_us)
{
    if (seen->leader && !view->raft.leader) {
        view->leader_since_us = now_us;
        view->proposed_at_us = 0;
        view->failures = (struct failures){ 0 };
        view->operation_since_us = 0;
    }
    if (seen->leader_id != 0)
        view->leaderless_since_us = 0;
    else if (view->leaderless_since_us == 0)
        view->leaderless_since_us = now_us;
    view->raft = *seen;
    view->underway.voter_count = 0;
    memset(view->underway.voters, 0, sizeof view->underway.voters);
    for (uint32_t i = 0; i < seen->server_count; i++)
        if (seen->servers[i].role == RAFT_ROLE_VOTER)
            view->underway.voters[view->underway.voter_count++] = seen->servers[i].raft_id;
}

void leader_observe_add(struct leader_view *view, const struct requirement *requirement)
{
    if (view->underway.adding)
        requirement_merge(&view->underway.requirement, requirement);
    else
        view->underway.requirement = *requirement;
    view->underway.adding = true;
    view->open_adds++;
}

void leader_observe_add_answered(struct leader_view *view)
{
    view->open_adds -= view->open_adds > 0;
}

/* An entry that was lost with the leadership may still be committed, until a leader has applied its barrier. */
static void observe_adds_decided(struct leader_view *view, const struct cluster *cluster,
                                 const struct leader_plan *plan)
{
    const struct member *leader = cluster_member_by_raft(cluster, view->raft.leader_id);
    const struct report *report =
        leader && leader->raft_id != view->raft_id ? assessment_report(&plan->members, leader->node_id) : NULL;

    if (!view->underway.adding || view->open_adds > 0 || !(view->raft.leader || (report && report->leads)))
        return;
    view->underway.adding = false;
    memset(&view->underway.requirement, 0, sizeof view->underway.requirement);
}

void leader_observe_state(struct leader_view *view, const struct cluster *cluster, bool hello, enum command_kind kind,
                          int64_t now_us)
{
    view->hello = hello;
    if (cluster->policy_version != view->policy_version) {
        view->policy_version = cluster->policy_version;
        view->shorter_since_us = 0;
    }
    /* Only failure_timeout sets the pace of the heartbeats. Changes of other settings must not put a failover off. */
    if (cluster->policy.failure_timeout_ms != view->failure_ms) {
        view->failure_ms = cluster->policy.failure_timeout_ms;
        view->policy_since_us = now_us;
    }
    /* The primary may have been silent during a pause. */
    if (kind == COMMAND_PAUSE && cluster->pause == PAUSE_ENDING)
        view->policy_since_us = now_us;
    /* A permission to start counts as a sign of life: the primary gets its time before it is suspected again. */
    if (kind == COMMAND_PROMOTED || kind == COMMAND_FOUND)
        view->primary_seen_us = now_us;
    if (kind == COMMAND_PROMOTED || kind == COMMAND_ADD)
        view->requirement_since_us = now_us;
    if (kind == COMMAND_PROMOTED)
        view->promoted_at_us = now_us;
    /* With a witness that cannot lead, each change of the primary needs a transfer. That shows no fault. */
    if (kind == COMMAND_PROMOTED && cluster_find_untrusted(cluster))
        view->transfers = 0;
    if (kind == COMMAND_FENCE || kind == COMMAND_REPLACE)
        view->away_until_us = 0;
    if (kind == COMMAND_RESTART)
        view->primary_seen_us = now_us + (int64_t)cluster->policy.primary_start_timeout_ms * 1000;
}

void leader_observe_result(struct leader_view *view, enum command_kind kind, enum apply_result result)
{
    if (kind == view->proposed_kind)
        view->refused = result == APPLY_OK ? 0 : view->refused + 1;
}

void leader_observe_lost_proposal(struct leader_view *view)
{
    view->proposed_at_us = 0;
}

void leader_observe_lease(struct leader_view *view, int64_t now_us)
{
    view->primary_seen_us = now_us;
}

void leader_observe_report(struct leader_view *view, const struct cluster *cluster, const struct report *report,
                           int64_t now_us)
{
    /*
     * The primary's daemon is being restarted. Its sign of life is dated so that it is failure_timeout old when the
     * lease ends.
     */
    int64_t seen_us = now_us + report->lease_left_us - assess_current_us(cluster);

    if (!report->lease_valid || !token_is(report->token, cluster->token) ||
        !cluster_is_primary(cluster, report->node_id))
        return;
    if (report->leaving && seen_us > view->primary_seen_us)
        view->primary_seen_us = seen_us;
    /* The next daemon has a lease of its own, so the time that was left to it counts no more. */
    if (!report->leaving && view->away_until_us != 0 && view->primary_seen_us > now_us)
        view->primary_seen_us = now_us;
    view->away_until_us = report->leaving ? now_us + report->lease_left_us : 0;
}

/* The daemon of the primary is away. Standbys streamed when it ended, and each of them says that it does not any more.
 */
static bool observed_loss(const struct leader_view *view, const struct cluster *cluster, const struct report *primary)
{
    uint32_t lost = 0;

    for (uint32_t i = 0; primary && primary->leaving && i < primary->walsender_count; i++) {
        const struct member *member = cluster_member(cluster, primary->walsenders[i].node_id);
        if (!member || !primary->walsenders[i].streaming)
            continue;
        const struct report *own = assess_current(cluster, member, &view->peers[member - cluster->members]);
        if (!own || own->pg_state != PG_STANDBY || !own->pg_answering || report_receives(own))
            return false;
        lost++;
    }
    return lost > 0;
}

/*
 * A permitted start does not end the trouble, since the start may fail or the server may end again. The trouble is over
 * when the server has served for failure_timeout, or when the token changes.
 */
static void observe_trouble(struct leader_view *view, const struct cluster *cluster, const struct member *member,
                            const struct peer_report *peer, int64_t now_us)
{
    const struct report *report = assess_current(cluster, member, peer);
    bool serves = report && report->trouble == TROUBLE_NONE && report->pg_state == PG_PRIMARY;
    /* A pause does not use up the time that primary_start_timeout grants. */
    bool paused = cluster->pause == PAUSE_ON && cluster->policy.primary_start_timeout_ms > 0;

    if (!token_is(view->trouble_token, cluster->token))
        view->trouble_since_us = 0;
    view->trouble_token = cluster->token;
    if (!report || report->pg_state == PG_PRIMARY || cluster->operation.kind != OPERATION_NONE || paused)
        view->down_since_us = 0;
    else if (view->down_since_us == 0 && report->pg_state != PG_UNKNOWN)
        view->down_since_us = now_us;
    if (!serves)
        view->serves_since_us = 0;
    else if (view->serves_since_us == 0)
        view->serves_since_us = now_us;
    if (paused || (serves && now_us - view->serves_since_us >= assess_current_us(cluster)))
        view->trouble_since_us = 0;
    else if (report && report->trouble != TROUBLE_NONE && view->trouble_since_us == 0)
        view->trouble_since_us = now_us;
}

/* Since when the primary renews by the shorter lease, and since when its daemon applies no entries. */
static void observe_progress(struct leader_view *view, const struct cluster *cluster, const struct report *report,
                             int64_t now_us)
{
    /*
     * A report from before the settings were applied is about renewals by the old settings. One of these may still be
     * under way (R12).
     */
    bool shorter = report && report->lease_valid && report->applied >= cluster->policy_version &&
                   report->lease_length_us <= (int64_t)cluster->policy.lease_ttl_ms * 1000;

    if (!shorter)
        view->shorter_since_us = 0;
    else if (view->shorter_since_us == 0)
        view->shorter_since_us = now_us;
    if (!report || report->applied > view->primary_applied) {
        view->primary_applied = report ? report->applied : 0;
        view->behind_since_us = 0;
    }
    if (report && report->applied >= cluster->version)
        view->behind_since_us = 0;
    else if (view->behind_since_us == 0)
        view->behind_since_us = now_us;
}

/*
 * Since when the primary has not seen a standby stream. Observations of an earlier primary do not count. Without a
 * session the primary's daemon cannot tell, so the standbys' own reports decide then.
 */
static bool observed_streaming(const struct leader_view *view, const struct cluster *cluster,
                               const struct report *primary, uint32_t index)
{
    const struct report *own = assess_current(cluster, &cluster->members[index], &view->peers[index]);

    if (primary->pg_from_files)
        return own && own->receiver_streaming;
    for (uint32_t i = 0; i < primary->walsender_count; i++)
        if (primary->walsenders[i].node_id == cluster->members[index].node_id && primary->walsenders[i].streaming)
            return true;
    return false;
}

/* The primary does not see a cascaded standby, and a delayed one may have no connection while it waits. */
static bool observed_connection(const struct leader_view *view, const struct cluster *cluster, uint32_t index)
{
    const struct member *member = &cluster->members[index];
    const struct report *own = assess_current(cluster, member, &view->peers[index]);

    if (view->detached_since_us[index] == 0 || member->node_id == cluster->primary.node_id)
        return true;
    return own && own->pg_state == PG_STANDBY && own->following &&
           (member->replication.apply_delay_ms != 0 ||
            (own->receiver_streaming && own->upstream != cluster->primary.node_id));
}

/* For how long the primary had waited for this standby before it reported that. */
static int64_t observed_wait_us(const struct cluster *cluster, const struct report *primary, uint32_t index)
{
    for (uint32_t i = 0; i < primary->walsender_count; i++)
        if (primary->walsenders[i].node_id == cluster->members[index].node_id && primary->walsenders[i].hangs)
            return assess_current_us(cluster) + 1;
    return 0;
}

/* A standby that has just connected may say so before the primary does. */
static void observe_unseen(struct leader_view *view, uint32_t index, int64_t waited_us, int64_t now_us)
{
    const struct report *own = view->peers[index].report;
    int64_t *since_us = &view->unseen_since_us[index];

    if (view->detached_since_us[index] == 0 || !own || !own->following || !own->receiver_streaming)
        *since_us = 0;
    else if (*since_us == 0)
        *since_us = now_us - waited_us;
    view->peers[index].unseen_us = *since_us ? now_us - *since_us : 0;
}

/* A walsender does not count as streaming until its standby has caught up. Only progress tells that from a hang. */
static void observe_catch_up(struct leader_view *view, const struct cluster *cluster, const struct report *primary,
                             uint32_t index, int64_t now_us)
{
    int64_t *at_us = &view->advanced_at_us[index];

    for (uint32_t i = 0; primary && i < primary->walsender_count; i++) {
        if (primary->walsenders[i].node_id != cluster->members[index].node_id)
            continue;
        if (!primary->walsenders[i].hangs && lsn_cmp(primary->walsenders[i].flushed, view->flushed[index]) > 0)
            *at_us = now_us;
        view->flushed[index] = primary->walsenders[i].flushed;
        break;
    }
    if (view->unseen_since_us[index] == 0)
        *at_us = 0;
    view->peers[index].catches_up = *at_us != 0 && now_us - *at_us <= CATCH_UP_PAUSE_US;
}

static void observe_walsenders(struct leader_view *view, const struct cluster *cluster, const struct report *primary,
                               int64_t now_us)
{
    bool known = primary && primary->pg_state == PG_PRIMARY && token_is(primary->token, cluster->token);

    if (primary && (primary->pg_state == PG_STOPPED || primary->pg_state == PG_STARTING) &&
        cluster->operation.kind == OPERATION_NONE)
        view->reconnect_until_us = now_us + assess_current_us(cluster);
    else if (cluster->operation.kind != OPERATION_NONE)
        view->reconnect_until_us = 0;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (!known || observed_streaming(view, cluster, primary, i))
            view->detached_since_us[i] = 0;
        else if (view->detached_since_us[i] == 0)
            view->detached_since_us[i] = now_us - observed_wait_us(cluster, primary, i);
        view->peers[i].detached_us = view->detached_since_us[i] ? now_us - view->detached_since_us[i] : 0;
        view->peers[i].on_probation = flaps_observe(&view->flaps[i], cluster, &cluster->members[i], primary, now_us);
        observe_unseen(view, i, known ? observed_wait_us(cluster, primary, i) : 0, now_us);
        observe_catch_up(view, cluster, primary, i, now_us);
        if (!known || observed_connection(view, cluster, i) != cluster->members[i].disconnected)
            view->changed_since_us[i] = 0;
        else if (view->changed_since_us[i] == 0)
            view->changed_since_us[i] = now_us;
    }
}

/*
 * Notes when the operation's present step began. FENCE and each ELECT begin a step. An ELECT after a failed winner
 * changes neither token nor phase, so the new winner is recognised by its permission.
 */
/* Clients write during the checkpoint before the primary's stop. */
static void observe_pause(struct leader_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct report *report = primary ? view->peers[primary - cluster->members].report : NULL;
    bool stops = report && (report->acting == ACT_STOP || report->pg_state != PG_PRIMARY);

    if (!cluster->change.sealed && cluster->change.phase != PHASE_STOPPING)
        view->paused_since_us = 0;
    else if (view->paused_since_us == 0 && (cluster->change.sealed || stops))
        view->paused_since_us = now_us;
}

static void observe_operation(struct leader_view *view, const struct cluster *cluster, int64_t now_us)
{
    observe_pause(view, cluster, now_us);
    if (view->phase_at != cluster->change.phase_at)
        view->phase_since_us = now_us;
    view->phase_at = cluster->change.phase_at;
    if (cluster->operation.kind == OPERATION_NONE) {
        view->operation_since_us = 0;
        view->failures = (struct failures){ 0 };
    } else if (view->operation_since_us == 0 || !token_is(view->operation_token, cluster->token) ||
               view->operation_phase != cluster->primary.phase ||
               view->operation_permitted_at != cluster->primary.permitted_at) {
        view->operation_since_us = now_us;
        view->writer_over_since_us = 0;
        view->compared = 0;
        view->operation_token = cluster->token;
        view->operation_phase = cluster->primary.phase;
        view->operation_permitted_at = cluster->primary.permitted_at;
        view->winner_replayed.at = 0;
    }
}

/* An elected node replays all WAL that it has received before it becomes the primary. A stopped server still reports
 * how far it had come, and begins lower. That counts only soon after the election: it may end at each start. */
static void observe_winner(struct leader_view *view, const struct report *winner, int64_t now_us)
{
    bool recovers = winner && (winner->pg_state == PG_STARTING || winner->pg_state == PG_STANDBY);

    if (!recovers || winner->replayed.at == 0)
        return;
    if (lsn_cmp(winner->replayed, view->winner_replayed) > 0)
        view->winner_replayed_us = now_us;
    else if (now_us - view->operation_since_us > WINNER_ANEW_US)
        return;
    view->winner_replayed = winner->replayed;
}

/* Notes the progress of the standby that an operator has chosen, from the old primary's report of its WAL on. */
static void observe_nominee(struct leader_view *view, const struct cluster *cluster, const struct report *old,
                            int64_t now_us)
{
    struct lsn end = { 0 };
    bool chosen = false;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->peers[i].report;
        if (!report || report == old || !cluster->members[i].nominated)
            continue;
        chosen = true;
        end = lsn_max(end, report->end);
    }
    if (!chosen || !cluster_fenced(cluster) || !old || !token_is(old->fence.token, cluster->token)) {
        view->nominee_since_us = 0;
    } else if (old->fence.data && (view->nominee_since_us == 0 || lsn_cmp(end, view->nominee_end) > 0)) {
        view->nominee_since_us = now_us;
        view->nominee_end = end;
    }
}

/* The time goes on if this node gives up the Raft leadership and is soon elected again. */
static void observe_reach(struct leader_view *view, const struct cluster *cluster, uint32_t primary, int64_t now_us)
{
    bool reached = view->absent_since_us[primary] == 0 && view->behind_since_us == 0;

    if (reached || now_us - view->led_at_us > policy_stall_us(&cluster->policy))
        view->unreached_since_us = 0;
    if (!view->raft.leader)
        return;
    view->led_at_us = now_us;
    if (!reached && view->unreached_since_us == 0)
        view->unreached_since_us = now_us;
}

/* A removal moves the members behind it to other places. What was remembered of a place then counts no more. */
static void observe_places(struct leader_view *view, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (view->places[i] == cluster->members[i].raft_id)
            continue;
        view->places[i] = cluster->members[i].raft_id;
        view->unseen_since_us[i] = view->advanced_at_us[i] = 0;
        view->detached_since_us[i] = view->absent_since_us[i] = view->unfit_since_us[i] = view->changed_since_us[i] = 0;
    }
}

/* Since when the member's daemon has not reported, and since when the member is not fit for a failover. */
static void observe_report(struct leader_view *view, const struct cluster *cluster, uint32_t index, int64_t now_us)
{
    const struct report *report = assess_current(cluster, &cluster->members[index], &view->peers[index]);

    if (report)
        view->absent_since_us[index] = 0;
    else if (view->absent_since_us[index] == 0)
        view->absent_since_us[index] = now_us;
    if (assess_is_fit(report))
        view->unfit_since_us[index] = 0;
    else if (view->unfit_since_us[index] == 0)
        view->unfit_since_us[index] = now_us;
    view->peers[index].unfit_us = view->unfit_since_us[index] ? now_us - view->unfit_since_us[index] : 0;
}

void leader_observe_turn(struct leader_view *view, const struct cluster *cluster, int64_t now_us)
{
    observe_places(view, cluster);
    observe_operation(view, cluster, now_us);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        observe_report(view, cluster, i, now_us);
        if (cluster->members[i].node_id != cluster->primary.node_id)
            continue;
        observe_trouble(view, cluster, &cluster->members[i], &view->peers[i], now_us);
        observe_progress(view, cluster, view->peers[i].report, now_us);
        observe_walsenders(view, cluster, view->peers[i].report, now_us);
        observe_winner(view, view->peers[i].report, now_us);
        observe_nominee(view, cluster, view->peers[i].report, now_us);
        observe_reach(view, cluster, i, now_us);
        if (!observed_loss(view, cluster, view->peers[i].report))
            view->lost_since_us = 0;
        else if (view->lost_since_us == 0)
            view->lost_since_us = now_us;
    }
    silence_observe(&view->silence, cluster, view->peers, view->primary_seen_us, now_us);
    /* Does not count the primary as silent while this node itself refuses the lease after a stall. */
    if (view->alone.asks)
        leader_observe_lease(view, now_us);
}

/* Counts each failed election once, even if its FENCE is proposed twice. */
static void observe_failure(struct leader_view *view, const struct cluster *cluster, int64_t now_us)
{
    struct failures *failures = &view->failures;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t winner = 1u << i;
        if (cluster->members[i].node_id != cluster->primary.node_id || token_is(failures->token, cluster->token))
            continue;
        failures->avoid = failures->avoid & winner ? winner : failures->avoid | winner;
        failures->mask |= winner;
        failures->count++;
        failures->token = cluster->token;
        failures->at_us = now_us;
    }
}

static void observe_transfer(struct leader_view *view, int64_t now_us)
{
    view->transfers = now_us - view->transfer_at_us > TRANSFERS_FORGOTTEN_US ? 0 : view->transfers + 1;
    if (view->transfers > TRANSFERS_MAX)
        view->transfers = TRANSFERS_MAX;
    view->transfer_at_us = now_us;
}

void leader_observe_plan(struct leader_view *view, const struct cluster *cluster, const struct leader_plan *plan,
                         int64_t now_us)
{
    for (uint32_t i = 0; i < plan->command_count; i++) {
        if (plan->commands[i].kind == COMMAND_FENCE && plan->why == WHY_WINNER_FAILED)
            observe_failure(view, cluster, now_us);
        view->proposed_at_us = now_us;
        view->proposed_version = cluster->version;
        if (view->proposed_kind != plan->commands[i].kind)
            view->refused = 0;
        view->proposed_kind = plan->commands[i].kind;
    }
    observe_adds_decided(view, cluster, plan);
    view->fetch = plan->fetch;
    if (plan->fetch.node_id != 0) {
        view->last_fetcher = plan->fetch.node_id;
        view->last_fetch_us = now_us;
    }
    if (plan->writer_over && view->writer_over_since_us == 0)
        view->writer_over_since_us = now_us;
    if (plan->compares & ~view->compared)
        view->compares_since_us = now_us;
    view->compared = plan->compares ? view->compared | plan->compares : 0;
    if (plan->raft_change != 0) {
        view->raft.changing = true;
        view->asked = (struct asked_change){ plan->raft_change, plan->raft_role, now_us };
    }
    if (plan->transfer_to != 0)
        observe_transfer(view, now_us);
}
