/*
 * report.c - the messages between members: the reports, lease renewals and their
 * answers, and proposals that are forwarded to the leader.
 */
#include "member/parts.h"

#include "core/leader/memory.h"
#include "core/node/facts/comparison.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/leave.h"
#include "core/node/facts/walsenders.h"
#include "core/node/report/report.h"
#include "core/operate/running_work.h"
#include "core/operate/survivor.h"
#include "core/trust/untrusted.h"
#include "member/warmth.h"

const struct cluster *manager_known_cluster(const struct manager *manager)
{
    const struct cluster *logged = manager->config.logged;

    return !manager->node.hello && logged && logged->cluster_id != 0 && logged->version >= manager->cluster.version
               ? logged
               : &manager->cluster;
}

/* -- receiving --------------------------------------------------------------------------------------------------- */

static struct received_report *report_find_slot(struct manager *manager, uint64_t raft_id)
{
    struct received_report *free_slot = NULL;

    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        struct received_report *peer = &manager->peers[i];
        if (peer->at_us != 0 && peer->raft_id == raft_id)
            return peer;
        bool gone = peer->at_us == 0 || !cluster_member_by_raft(manager_known_cluster(manager), peer->raft_id);
        if (!free_slot && gone)
            free_slot = peer;
    }
    return free_slot;
}

static bool report_shows_stream(const struct report *report)
{
    return report->following && report->receiver_streaming;
}

/*
 * A standby has begun to stream from this primary. A switchover and commits may wait for it, so the status is queried
 * now and not only when the next query is due.
 */
static void report_note_stream(struct manager *manager, const struct received_report *before,
                               const struct report *report)
{
    bool known = before->at_us != 0 && before->raft_id == report->raft_id && report_shows_stream(&before->report);

    if (manager->node.pg.state == PG_PRIMARY && report_shows_stream(report) && !known)
        manager->ports.query_status(manager->ports.ctx);
}

static void take_report(struct manager *manager, uint64_t from_raft_id, const struct message *message, int64_t now_us)
{
    const struct report *report = &message->report;
    struct received_report *peer = report_find_slot(manager, from_raft_id);

    border_observe(&manager->lead.border, from_raft_id, report->release.format_min < FORMAT_OPERABLE, now_us);
    if (!peer)
        return;
    /* A later start that has fallen silent may have been that of a copy of the host, so the original counts again. */
    if (peer->at_us != 0 && peer->raft_id == from_raft_id && report->start_no < peer->report.start_no &&
        (peer->report.hello || assess_is_recent(manager_known_cluster(manager), now_us - peer->at_us)))
        return;
    report_note_stream(manager, peer, report);
    peer->raft_id = from_raft_id;
    report_copy(&peer->report, report);
    problems_name_unknown(&peer->report.problems);
    peer->at_us = now_us;
    if (report->trials_wanted > manager->upstreams.wanted)
        manager->upstreams.wanted = report->trials_wanted;
    leader_observe_report(&manager->lead, &manager->cluster, report, now_us);
}

void manager_answer_lease(struct manager *manager, uint64_t from_raft_id, const struct lease_ask *ask, int64_t now_us)
{
    struct message message; /* not cleared: a reply is a small part of it */

    message.kind = MESSAGE_LEASE_REPLY;
    bool may =
        manager->node.hello && !alone_must_wait(&manager->lead.alone, &manager->cluster, manager->node.node_id, now_us);
    message.reply = lease_voter_answer(&manager->voter, &manager->cluster, manager->node.node_id, may, ask, now_us);
    manager->lease_spoken = true;
    if (message.reply.granted && !cluster_fenced(&manager->cluster)) {
        lag_limit_granted(&manager->reported_lsn, ask);
        if (ask->healthy)
            leader_observe_lease(&manager->lead, now_us);
    }
    if (from_raft_id == manager->node.raft_id)
        lease_take(&manager->node.lease, &manager->cluster, manager->node.start_no, &message.reply);
    else
        manager_send(manager, from_raft_id, &message);
}

static void take_lease_reply(struct manager *manager, const struct lease_reply *reply, int64_t now_us)
{
    const struct member *voter = cluster_member(&manager->cluster, reply->node_id);
    int64_t sent_us = lease_sent_at_us(&manager->node.lease, reply->round);

    if (voter && sent_us != 0 && reply->start_no == manager->node.start_no)
        contact_note_answer(&manager->contacts.members[voter - manager->cluster.members], reply->round,
                            now_us - sent_us);
    lease_take(&manager->node.lease, &manager->cluster, manager->node.start_no, reply);
}

static void take_forward(struct manager *manager, uint64_t from_raft_id, const struct message *message, int64_t now_us)
{
    struct command command;

    if (!manager->lead.raft.leader ||
        command_decode(message->forward.bytes, message->forward.length, &command, NULL) < 0 ||
        !manager_may_propose(manager, &command, from_raft_id, now_us))
        return;
    /* This may be the HELLO of an older program, before its first report. */
    manager_note_release(manager, from_raft_id, command.start_no, NULL);
    if (manager_distrusts(manager, from_raft_id))
        manager_propose_for_untrusted(manager, &command, now_us);
    else
        manager->ports.propose(manager->ports.ctx, message->forward.bytes, message->forward.length, 0);
}

void manager_note_earlier(struct manager *manager, uint64_t raft_id, int64_t now_us)
{
    border_observe(&manager->lead.border, raft_id, true, now_us);
}

void manager_message(struct manager *manager, uint64_t from_raft_id, const struct message *message, int64_t now_us)
{
    struct message taken;
    char attempt[NAME_SIZE];

    if (!manager_believes(manager, from_raft_id, message, now_us))
        return;
    if (manager_distrusts(manager, from_raft_id)) {
        const struct member *sender = cluster_member_by_raft(manager_known_cluster(manager), from_raft_id);
        if (!sender)
            return;
        if (!untrusted_take(sender, message, &taken, attempt)) {
            manager_accuse(manager, from_raft_id, attempt, now_us);
            return;
        }
        message = &taken;
    }
    switch (message->kind) {
    case MESSAGE_REPORT:
        manager_note_release(manager, from_raft_id, message->report.start_no, &message->report.release);
        take_report(manager, from_raft_id, message, now_us);
        break;
    case MESSAGE_LEASE_ASK:
        manager_answer_lease(manager, from_raft_id, &message->ask, now_us);
        break;
    case MESSAGE_LEASE_REPLY:
        if (!manager_take_alone_answer(manager, from_raft_id, &message->reply))
            take_lease_reply(manager, &message->reply, now_us);
        break;
    case MESSAGE_FORWARD:
        take_forward(manager, from_raft_id, message, now_us);
        break;
    case MESSAGE_TAIL:
        manager_take_tail(manager, from_raft_id, message);
        break;
    }
}

/* -- linking ------------------------------------------------------------------------------------------------------ */

static const struct received_report *report_find_received(const struct manager *manager, uint64_t raft_id)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (manager->peers[i].at_us != 0 && manager->peers[i].raft_id == raft_id)
            return &manager->peers[i];
    return NULL;
}

const struct report *manager_report_of(const struct manager *manager, const struct member *member, int64_t now_us,
                                       int64_t *ret_age_us)
{
    const struct received_report *peer = report_find_received(manager, member->raft_id);

    *ret_age_us = 0;
    if (member->raft_id == manager->node.raft_id)
        return &manager->report;
    if (!peer)
        return NULL;
    *ret_age_us = now_us - peer->at_us;
    return &peer->report;
}

const struct report *manager_recent_report(const struct manager *manager, const struct member *member, int64_t now_us)
{
    int64_t age_us;
    const struct report *report = manager_report_of(manager, member, now_us, &age_us);

    return assess_is_recent(manager_known_cluster(manager), age_us) ? report : NULL;
}

/* The newest report of this member, if it is current. */
static const struct report *current_report(const struct manager *manager, const struct member *member, int64_t now_us)
{
    const struct received_report *peer = member ? report_find_received(manager, member->raft_id) : NULL;

    if (!peer)
        return NULL;
    return assess_current(&manager->cluster, member,
                          &(struct peer_report){ .report = &peer->report, .age_us = now_us - peer->at_us });
}

static void report_link_members(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;

    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct member *member = i < cluster->member_count ? &cluster->members[i] : NULL;
        const struct report *report = current_report(manager, member, now_us);
        bool cascaded =
            report && report->following && report->receiver_streaming && report->upstream != cluster->primary.node_id;
        if (cluster_follows(cluster)) /* each node keeps the WAL that the others lack */
            cascaded = report && report->pg_state == PG_STANDBY;
        manager->node.reports[i] = report;
        manager->node.cascaded[i] = cascaded ? report->end : (struct lsn){ 0 };
    }
}

void manager_link_reports(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct member *leader = cluster_member_by_raft(cluster, manager->lead.raft.leader_id);

    manager->node.primary = cluster_follows(cluster)
                                ? NULL
                                : current_report(manager, cluster_member(cluster, cluster->primary.node_id), now_us);
    node_observe_leader(&manager->node, cluster,
                        manager->lead.raft.leader ? &manager->report : current_report(manager, leader, now_us));
    report_link_members(manager, now_us);
}

static void report_link_peers(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;

    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        struct peer_report *entry = &manager->lead.peers[i];
        *entry = (struct peer_report){ 0 };
        if (i >= cluster->member_count)
            continue;
        if (cluster->members[i].raft_id == manager->node.raft_id) {
            entry->report = &manager->report;
            continue;
        }
        const struct received_report *peer = report_find_received(manager, cluster->members[i].raft_id);
        if (peer) {
            entry->report = &peer->report;
            entry->age_us = now_us - peer->at_us;
            entry->answered_for_us = peer->answered_for_us;
        }
    }
}

/*
 * The guard's deadline for a running primary. In a pause it has none, and the primary's lease does not end. But the
 * guard is paused after a boot too, so there only the server shows that it has run on.
 */
static int64_t guard_until_us(const struct node_view *node, int64_t now_us)
{
    if (!node->guard_alive || (node->guard_mode != WISH_PRIMARY && node->guard_mode != WISH_PAUSED))
        return 0;
    if (node->guard_mode == WISH_PAUSED)
        return node->pg.state == PG_PRIMARY ? now_us + 1 : 0;
    return node->guard_kill_at_us;
}

void manager_link_leader(struct manager *manager, int64_t now_us)
{
    manager_build_report(manager, now_us);
    report_link_peers(manager, now_us);
    manager_observe_contacts(manager, now_us);
    alone_observe(&manager->lead.alone, &manager->cluster, manager->node.node_id, manager->node.hello,
                  manager->lead.peers, guard_until_us(&manager->node, now_us), now_us);
    leader_observe_turn(&manager->lead, &manager->cluster, now_us);
}

/* -- sending ----------------------------------------------------------------------------------------------------- */

/* Which members stream from this node's server. */
static void report_walsenders(const struct manager *manager, struct report *report)
{
    const struct pg_status *pg = &manager->node.pg;

    for (uint32_t i = 0; i < pg->walsender_count; i++) {
        const struct walsender_status *walsender = &pg->walsenders[i];
        const struct member *member = cluster_member_by_name(&manager->cluster, walsender->name);
        if (!member || !sync_set_is_own(member, walsender) || report->walsender_count >= MEMBERS_MAX)
            continue;
        report->walsenders[report->walsender_count].node_id = member->node_id;
        report->walsenders[report->walsender_count].streaming =
            node_walsender_streams(&manager->node, &manager->cluster, walsender);
        report->walsenders[report->walsender_count].hangs =
            node_walsender_hangs(&manager->node, &manager->cluster, walsender);
        report->walsenders[report->walsender_count].synchronous = walsender->synchronous;
        report->walsenders[report->walsender_count].flushed = walsender->flushed;
        report->walsender_count++;
    }
}

static enum restart_need report_restart_need(const struct pg_status *pg)
{
    if (pg->lowered)
        return RESTART_IN_PLACE;
    return pg_waits_for_restart(pg) || (pg->module.state == MODULE_PENDING && pg->module.renewable)
               ? RESTART_NEEDED
               : RESTART_NOT_NEEDED;
}

static void report_postgres(struct manager *manager, struct report *report)
{
    const struct pg_status *pg = &manager->node.pg;
    const struct cluster *cluster = &manager->cluster;

    report->system_identifier = pg->system_identifier;
    if (node_other_system(cluster, pg) || manager_is_behind(manager) || pg->volumes != VOLUMES_COMPLETE) {
        report->pg_state = PG_ABSENT;
        return;
    }
    report->pg_state = pg->state;
    report->pg_answering = pg->answering;
    report->pg_from_files = pg->from_files;
    report->pg_was_primary = pg->was_primary && !pg->unstarted_copy;
    report->pg_needs_wal = pg->needs_wal;
    report->directory = manager->node.directory;
    report->version_number = pg->version_number;
    report->timeline = pg->timeline;
    report->history = pg->history;
    /* A standby passes a torn record on, so those that would follow it before its promotion have to know. */
    report->end = manager->cluster.operation.kind == OPERATION_FAILOVER ? lsn_max(pg->end, pg->torn_end) : pg->end;
    report->stored = pg->stored;
    report->wal_check = high_water_check(&manager->node);
    comparison_report(&manager->node, cluster, &report->comparison);
    report->replayed = pg->replayed;
    /* A WAL receiver that asks for removed WAL calls itself streaming for a moment at each attempt. */
    report->receiver_streaming = pg->receiver && pg->receiver_streaming && manager->node.wal_gone_under.no == 0;
    report->stream_unproved = report->receiver_streaming && pg->from_files && pg->receiver_unproved;
    report->upstream = pg->conf_present && pg->conf.upstream > 0 ? pg->conf.upstream : 0;
    report->replay_lag_us = pg->replay_lag_us;
    report->timeline_unknown = node_timeline_unknown(cluster, pg);
    report->following = node_follows(cluster, pg);
    report->checkpointed = token_is(manager->node.checkpointed_under, cluster->token);
    report->restart_need = report_restart_need(pg);
    report->binaries = pg->broken_library[0] ? BINARIES_INCOMPATIBLE : pg->updated ? BINARIES_UPDATED : BINARIES_SAME;
    report->restarts = manager->node.restart >= RESTART_STOP && manager->node.listening.last != LISTENING_NOT;
    report->held_stop = manager->held_stop;
    report->module = pg->module.state;
    report->server_started_us = pg->postmaster_started_us;
    if (pg->state == PG_PRIMARY) {
        report->closed = sight_is_closed(&manager->node);
        report->failover_slots = pg->failover_slots;
        (void)text_copy(report->lost_slot, sizeof report->lost_slot, pg->lost_slot);
    }
    wal_report_make(pg, &report->wal);
    logical_report(&manager->node, &report->wal);
    if (manager->logins)
        logins_report(manager->logins, &report->logins);
    if (manager->traits)
        traits_report(manager->traits, &report->traits);
    if (manager->in_force) {
        report->compared = manager->in_force->version;
        report->differing = manager->in_force->differing;
    }
    report_walsenders(manager, report);
}

/* A rewind or clone is shown before it begins too, since it may wait for long. */
static void report_progress(const struct manager *manager, struct copy_status *copy)
{
    const struct node_view *node = &manager->node;
    enum why why = manager->node_plan.why;

    *copy = node->pg.copy;
    if (node->acting != ACT_CLONE && node->acting != ACT_REWIND)
        copy->progress = (struct copy_progress){ 0 };
    copy->clones = node->acting == ACT_CLONE || (node->acting != ACT_REWIND && why == WHY_STANDBY_CLONE);
    copy->rewinds = node->acting == ACT_REWIND || (node->acting != ACT_CLONE && why == WHY_STANDBY_REWIND);
    /* Such a rewind waits for an operator. */
    if (manager->problems[SOURCE_OLD_INSIDE][0] || (manager->problems[SOURCE_REWIND][0] && node->acting != ACT_REWIND))
        copy->rewinds = false;
    /* So does one that was refused, or has no room. The problem of that action names the remedy. */
    const struct pg_result *failed = &manager->failed_action;
    if ((failed->kind == ACT_REWIND || failed->kind == ACT_CLONE) && node->acting != ACT_REWIND &&
        node->acting != ACT_CLONE &&
        (failed->code == -ERR_REFUSED || failed->code == -ERR_NO_SPACE || failed->code == -ERR_CONFIG))
        copy->clones = copy->rewinds = false;
}

void manager_report_presence(struct manager *manager, int64_t now_us, struct report *report)
{
    const struct node_view *node = &manager->node;

    report->lease_valid = lease_valid(&node->lease, &manager->cluster, now_us);
    report->lease_left_us = report->lease_valid ? node->lease.end_us - now_us : 0;
    report->guard_armed = node->guard_alive && node->guard_mode == WISH_PRIMARY && node->guard_kill_at_us > now_us;
    report->lease_length_us = leave_reported_length_us(node);
    report->lease_config = node->lease.held_config;
    report->reported_lsn = manager->reported_lsn;
    report->primary_seen_us = -1;
    if (manager->lead.primary_seen_us != 0)
        report->primary_seen_us = now_us > manager->lead.primary_seen_us ? now_us - manager->lead.primary_seen_us : 0;
    silence_report(&manager->lead.silence, &manager->cluster, now_us, &report->silence);
    report->silence.grace_ms = node->guard_mode == WISH_PRIMARY ? (uint32_t)(node->guard_grace_us / 1000) : 0;
    manager_list_reached(manager, now_us, &report->reach);
    manager_report_contacts(manager, now_us, report);
}

void manager_build_report(struct manager *manager, int64_t now_us)
{
    const struct node_view *node = &manager->node;
    struct report *report = &manager->report;

    report_clear(report);
    report->release = manager->lead.releases.own;
    report->node_id = node->node_id;
    report->raft_id = node->raft_id;
    report->start_no = node->start_no;
    report->applied = manager->cluster.version;
    report->token = manager->cluster.token;
    report->hello = node->hello;
    report->leads = manager->lead.raft.leader;
    if (report->leads && token_is(manager->lead.fetch.token, manager->cluster.token)) {
        report->fetch_node = manager->lead.fetch.node_id;
        report->fetch_from = manager->lead.fetch.from;
    }
    report->notifies = manager->notifies;
    report->underway = manager->lead.underway;
    report->want_primary_data = report->leads && manager->leader_plan.want_primary_data;
    report_postgres(manager, report);
    if (node->kind == NODE_DATA && (cluster_follows(&manager->cluster) || cluster_demotes(&manager->cluster)))
        source_make_report(node, &manager->cluster, manager->node_plan.source, now_us, &report->source);
    report->trouble = manager->node_plan.trouble;
    report->service = node->service.report;
    report->no_stream = no_stream_find(node, &manager->cluster, &manager->node_plan, now_us);
    waiting_report(node, &manager->cluster, manager->node_plan.why, now_us, &report->wait);
    report->requirement_settled = node->sync.settled;
    report->leaving = manager->leaving;
    report->leaderless = survivor_is_leaderless(manager->lead.leaderless_since_us, now_us);
    report->host_stops = node->host_stops;
    report->fence = node->fence;
    report->acting = node->acting == ACT_TAKE_BACK ? ACT_CLONE : node->acting;
    report->prepares_stop =
        node->acting == ACT_STOP && manager->ports.prepares_stop && manager->ports.prepares_stop(manager->ports.ctx);
    report_progress(manager, &report->copy);
    (void)text_copy(report->waiting, sizeof report->waiting,
                    manager->node_plan.waiting[0] ? manager->node_plan.waiting : why_text(manager->node_plan.why));
    if (report->trouble == TROUBLE_STOPPED && manager->crashes.is_down)
        (void)text_print(report->waiting, sizeof report->waiting, CRASH_NAMED "%s", manager->crashes.last.reason);
    manager_report_collations(manager, report);
    if (manager->protection)
        traits_report_value(&report->traits, TRAIT_PROTECTION, PROTECTION_TRAIT, manager->protection);
    manager_list_problems(manager, &report->problems);
    if (manager->traits)
        running_work_report(&manager->traits->running, &manager->cluster, report);
    if (node->work.running.task != WORK_NONE)
        (void)text_copy(report->work, sizeof report->work,
                        node->work.progress[0] ? node->work.progress : work_name(node->work.running.task));
    report->archived_on = node->work.archived.timeline;
    report->archived = node->work.archived.lsn;
    report->check = manager->check;
    report->common = manager->common;
    report->password = manager->password;
    report->warm = manager_warm_report(manager, now_us);
    report->daemon_pid = manager->config.daemon_pid;
    report->trials_wanted = manager->upstreams.wanted;
    report->trials_done = manager->upstreams.done;
    report->watched = now_us < manager->watched_until_us;
    report->checks_put_off = manager->upstreams.put_off || (manager->traits && manager->traits->put_off);
    manager_report_presence(manager, now_us, report);
}
