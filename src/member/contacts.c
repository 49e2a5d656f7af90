/*
 * contacts.c - collects what this member knows about its contact with the others (core/assess/contact.h).
 *
 * It also tries new TCP connections: the primary to each standby's server, and all other members to the primary's. An
 * open connection proves nothing, because firewalls usually accept established connections before any other rule.
 */
#include "core/node/facts/listening.h"
#include "member/parts.h"

#define TRY_EVERY_US INT64_C(1500000) /* times the number of members, which limits the load on the primary */
#define TRY_FOR_US INT64_C(3500000)   /* TCP sends its first packet three times in this time */
#define TRY_SELDOM_US INT64_C(300000000)
#define HELD_UP_US INT64_C(3000000)
#define METER_EVERY_US INT64_C(200000)
#define SEEK_STOPPED_US INT64_C(1000000)
#define FAILURES_BLOCKED 2

/* A silence of the primary on a lossy link says nothing about its host, so it is no reason for a longer timeout. */
static void contacts_meter_links(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    struct silence_record *record = &manager->lead.silence.record;

    if (!manager->ports.count_packets || now_us - manager->contacts.metered_at_us < METER_EVERY_US)
        return;
    manager->contacts.metered_at_us = now_us;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (member->raft_id != manager->node.raft_id)
            link_meter_observe(&manager->contacts.members[i].link, cluster,
                               manager->ports.count_packets(manager->ports.ctx, member->raft_id), now_us);
        if (member->node_id == cluster->primary.node_id &&
            (manager->lead.peers[i].loses_packets || manager->contacts.members[i].link.state == LINK_LOSSY))
            record->host_ms = record->daemon_ms = 0;
    }
}

static void contacts_meter_traffic(struct manager *manager, int64_t now_us)
{
    const struct member *member = cluster_member(&manager->cluster, manager->node.node_id);
    struct contacts *contacts = &manager->contacts;

    if (!manager->ports.count_traffic || !member)
        return;
    const struct peer_report *self = &manager->lead.peers[member - manager->cluster.members];
    if (now_us - contacts->traffic.at_us >= TRAFFIC_EVERY_US)
        traffic_meter_observe(&contacts->traffic, self, manager->ports.count_traffic(), now_us);
    contacts->line_is_full = traffic_meter_is_full(&contacts->traffic, self, now_us);
}

/* Looks for a cause in this standby's own processes, but only while its stream is broken. */
static void contacts_find_stopped_process(struct manager *manager, int64_t now_us)
{
    const struct member *self = cluster_member(&manager->cluster, manager->node.node_id);
    const struct pg_status *pg = &manager->node.pg;

    if (!manager->ports.find_stopped_process || !self || pg->state != PG_STANDBY ||
        (pg->receiver_streaming && manager->lead.unseen_since_us[self - manager->cluster.members] == 0)) {
        manager->stopped_pid = 0;
    } else if (now_us - manager->stopped_sought_us >= SEEK_STOPPED_US) {
        manager->stopped_sought_us = now_us;
        manager->stopped_pid = manager->ports.find_stopped_process(manager->ports.ctx);
    }
}

void manager_observe_contacts(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct raft_status *raft = &manager->lead.raft;
    struct log_progress log = { .last_index = raft->leader ? raft->last_index : 0 };

    for (uint32_t i = 0; raft->leader && i < raft->server_count; i++) {
        const struct member *member = cluster_member_by_raft(cluster, raft->servers[i].raft_id);
        if (member)
            log.stored[member - cluster->members] = raft->servers[i].stored;
    }
    contact_observe(&manager->contacts, cluster, &log, manager->lead.peers, now_us);
    contacts_meter_links(manager, now_us);
    contacts_meter_traffic(manager, now_us);
    contacts_find_stopped_process(manager, now_us);
}

/* This member is responsible for that server's port, and the server should accept connections now. */
static bool contacts_may_try(const struct manager *manager, const struct member *member, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct report *report = manager_recent_report(manager, member, now_us);

    if (!report || !member->conninfo[0] || member->node_id == manager->node.node_id || !manager->node.hello ||
        cluster->operation.kind != OPERATION_NONE)
        return false;
    if (cluster_is_primary(cluster, manager->node.node_id))
        return report->pg_state == PG_STANDBY;
    return report->pg_state == PG_PRIMARY && (report->lease_valid || cluster->pause != PAUSE_OFF);
}

void manager_test_contacts(struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    struct port_trials *trials = &manager->port_trials;
    struct port_trial *due = NULL;

    if (contact_begin_test(&manager->contacts, cluster, manager->lead.peers, now_us))
        manager->ports.flush(manager->ports.ctx);
    for (uint32_t i = 0; manager->ports.try_port && i < cluster->member_count; i++) {
        struct port_trial *trial = &trials->members[i];
        if (trial->raft_id != cluster->members[i].raft_id)
            *trial = (struct port_trial){ .raft_id = cluster->members[i].raft_id };
        if (!contacts_may_try(manager, &cluster->members[i], now_us)) {
            *trial = (struct port_trial){ .raft_id = trial->raft_id,
                                          .was_open = trial->was_open,
                                          .failures = trial->failures >= FAILURES_BLOCKED ? trial->failures : 0 };
            continue;
        }
        /* A firewall outlasts a change of roles, so such a standby counts as blocked until a connection succeeds. */
        if (trial->failures >= FAILURES_BLOCKED && cluster_is_primary(cluster, manager->node.node_id))
            trial->state = PORT_BLOCKED;
        if (now_us >= trial->due_at_us && (!due || trial->due_at_us < due->due_at_us))
            due = trial;
    }
    if (!due || trials->trying)
        return;
    trials->trying = due->awaited = true;
    manager->ports.try_port(manager->ports.ctx, cluster->members[due - trials->members].conninfo, TRY_FOR_US);
}

/* Only a connection that succeeds after the standby's complaint shows that the firewall has spared the standby. */
static void contacts_note_open(struct manager *manager, uint32_t index, enum port_state found, int64_t now_us)
{
    const struct cluster *cluster = &manager->cluster;
    const struct report *report =
        index < cluster->member_count ? manager_recent_report(manager, &cluster->members[index], now_us) : NULL;

    manager->node.service.open_standbys &= ~(1U << index);
    if (found == PORT_OPEN && report && report->service.shut_out)
        manager->node.service.open_standbys |= 1U << index;
}

/* A witness does not need access to PostgreSQL, so its failures count only if it has connected before. */
void manager_tried_port(struct manager *manager, enum port_state found, int64_t now_us)
{
    struct port_trials *trials = &manager->port_trials;

    trials->trying = false;
    for (struct port_trial *trial = trials->members; trial < trials->members + MEMBERS_MAX; trial++) {
        if (!trial->awaited)
            continue;
        trial->awaited = false;
        contacts_note_open(manager, (uint32_t)(trial - trials->members), found, now_us);
        trial->was_open = trial->was_open || found == PORT_OPEN;
        trial->failures = found == PORT_BLOCKED ? trial->failures + 1 : 0;
        if (!trial->was_open && manager->node.kind == NODE_WITNESS) {
            trial->due_at_us = now_us + TRY_SELDOM_US;
            continue;
        }
        trial->due_at_us = now_us + (found == PORT_BLOCKED ? 0 : TRY_EVERY_US * manager->cluster.member_count);
        if (found != PORT_BLOCKED || trial->failures >= FAILURES_BLOCKED)
            trial->state = found;
    }
}

bool manager_is_held_up(const struct manager *manager, int64_t now_us)
{
    return manager->turned_at_us != 0 && now_us - manager->turned_at_us > HELD_UP_US;
}

void manager_report_contacts(const struct manager *manager, int64_t now_us, struct report *report)
{
    const struct cluster *cluster = &manager->cluster;

    report->contact.held_up = manager_is_held_up(manager, now_us);
    report->contact.count = cluster->member_count;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct contact_row *row = &report->contact.rows[i];
        row->node_id = cluster->members[i].node_id;
        row->silent = !manager_recent_report(manager, &cluster->members[i], now_us);
        row->unstored = report->leads && manager->contacts.members[i].unstored;
        row->port = manager->port_trials.members[i].state;
        if (row->port == PORT_BLOCKED &&
            listening_fails_alone(&manager->node, manager_recent_report(manager, &cluster->members[i], now_us)))
            row->port = PORT_UNKNOWN;
        if (report->lease_valid)
            row->round_trip_ms = (uint32_t)(manager->contacts.members[i].round_trip_us / 1000);
        if (row->node_id == cluster->primary.node_id)
            report->service.shut_out = row->port == PORT_BLOCKED;
    }
}
