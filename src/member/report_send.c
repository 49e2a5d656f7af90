/* report_send.c - when this member's report is sent, and to whom: at intervals, and on every change. */
#include "member/parts.h"

#include "core/node/report/report.h"

#define REPORTS_PER_TIMEOUT 4
#define SMALL_CLUSTER 5 /* up to so many members, each change of a report goes to all of them at once */
#define RENEWAL_LATE 16 /* a report waits one such part of its interval for the next renewal */

/* Copies the report without the figures that always move. A change of any other part is sent at once. */
static void report_copy_essence(const struct report *report, struct report *ret_essence)
{
    report_copy(ret_essence, report);
    ret_essence->lease_left_us = 0;
    ret_essence->wait.left_ms = 0;
    ret_essence->reported_lsn.round = 0;
    ret_essence->reported_lsn.lsn = (struct lsn){ 0 };
    ret_essence->primary_seen_us = 0;
    ret_essence->silence.answered_ms = 0;
    ret_essence->silence.record.host_ms = ret_essence->silence.record.daemon_ms = 0;
    ret_essence->replay_lag_us = ret_essence->source.contact_ms = 0;
    ret_essence->reach = (struct reach){ 0 };
    ret_essence->archived_on.no = 0;
    ret_essence->archived.at = 0;
    wal_report_keep_essence(&ret_essence->wal);
    memset(&ret_essence->copy, 0, sizeof ret_essence->copy);
    ret_essence->pg_needs_wal = false; /* only people wait for it */
    if (report->pg_state == PG_PRIMARY || report->receiver_streaming) {
        ret_essence->end = (struct lsn){ 0 };
        ret_essence->replayed = (struct lsn){ 0 };
        ret_essence->comparison.last = (struct wal_record){ 0 };
    }
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        ret_essence->walsenders[i].flushed = (struct lsn){ 0 };
        ret_essence->contact.rows[i].silent = false;
        ret_essence->contact.rows[i].round_trip_ms = 0;
    }
}

/* Few turns change the report, and its encoding costs more than the rest of a turn. So the memory is compared first. */
static bool report_has_changed(struct manager *manager, const struct message *essence)
{
    AUTO(buf) now = { 0 };

    if (report_is_same(&manager->essence, &essence->report))
        return false;
    report_copy(&manager->essence, &essence->report);
    buf_init(&now, sizeof manager->reported);
    message_encode(essence, &now);
    assert(!now.failed);
    if (now.length == manager->reported_length && memcmp(now.bytes, manager->reported, now.length) == 0)
        return false;
    memcpy(manager->reported, now.bytes, now.length);
    manager->reported_length = now.length;
    return true;
}

/*
 * Renewals come at least as often as reports. So the regular report goes with a renewal or its answer, and needs
 * neither a wake-up nor a packet of its own.
 */
static bool report_rides(struct manager *manager, int64_t every_us, int64_t now_us)
{
    bool rides = manager->lease_spoken && now_us - manager->rode_at_us >= every_us * 3 / 4;

    manager->lease_spoken = false;
    if (rides)
        manager->rode_at_us = now_us;
    return rides;
}

static int64_t report_due_us(const struct manager *manager, int64_t every_us)
{
    bool rode = manager->reported_at_us == manager->rode_at_us;

    return manager->reported_at_us + every_us + (rode ? every_us / RENEWAL_LATE : 0);
}

/*
 * Returns whether changes from and to this member are sent at once. In a large cluster that holds only for the Raft
 * leader and the primary, whose decisions wait for them. The others learn of each other by the regular reports, because
 * the messages of a failover would otherwise grow with the square of the number of members.
 */
static bool report_is_urgent_for(const struct manager *manager, const struct cluster *cluster, uint64_t raft_id)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);

    return cluster->member_count <= SMALL_CLUSTER || manager->lead.raft.leader_id == 0 ||
           raft_id == manager->lead.raft.leader_id || (primary && raft_id == primary->raft_id);
}

/*
 * A member that has started alone reports, too. If the majority is lost for good, the operator has to know which
 * members are left, and which of them has the most data.
 */
int64_t manager_send_report(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = manager_known_cluster(manager);
    int64_t every_us = (int64_t)cluster->policy.failure_timeout_ms * 1000 / REPORTS_PER_TIMEOUT;
    struct message message; /* not cleared: it is large, and this runs in every turn */

    if (cluster->cluster_id == 0)
        return now_us + 1000000;
    if (manager->observes && manager->report.raft_id != 0)
        manager_report_presence(manager, now_us, &manager->report);
    else
        manager_build_report(manager, now_us);
    message.kind = MESSAGE_REPORT;
    message.format = FORMAT_NEWEST;
    report_copy_essence(&manager->report, &message.report);
    /* A switchover waits for the target's end of WAL, so a change of it is sent at once. */
    if (cluster->operation.kind == OPERATION_SWITCHOVER)
        message.report.end = manager->report.end;
    int64_t due_us = report_due_us(manager, every_us);
    bool regular = report_rides(manager, every_us, now_us) || now_us >= due_us;
    bool missed = manager->reported_only_to != 0 && manager->reported_only_to != manager->lead.raft.leader_id;
    if (!report_has_changed(manager, &message) && !regular && !missed)
        return due_us;
    bool to_all = regular || report_is_urgent_for(manager, cluster, manager->node.raft_id);
    manager->reported_only_to = to_all ? 0 : manager->lead.raft.leader_id;
    if (to_all)
        manager->reported_at_us = now_us;
    report_copy(&message.report, &manager->report);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint64_t raft_id = cluster->members[i].raft_id;
        if (raft_id != manager->node.raft_id && (to_all || report_is_urgent_for(manager, cluster, raft_id)))
            manager_send(manager, raft_id, &message);
    }
    return report_due_us(manager, every_us);
}
