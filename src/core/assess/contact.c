/* contact.c - see contact.h. */
#include "core/assess/contact.h"

#include "core/messages/departure.h"

#define SMOOTHING 4
#define TEST_EVERY_US INT64_C(5000000)
#define PATIENCE_US INT64_C(3000000) /* longer than a slow sync, and than the repetition of a failed connection */

static const struct report *contact_find_recent(const struct cluster *cluster, const struct peer_report *peer)
{
    return assess_is_recent(cluster, peer->age_us) ? peer->report : NULL;
}

/* Returns whether a member is late. The goal moves only when it was reached, so a member may always lag a little. */
static bool contact_is_late(struct contact_goal *goal, uint64_t reached, uint64_t newest, int64_t now_us)
{
    if (reached >= newest)
        goal->since_us = 0;
    else if (goal->since_us == 0 || reached >= goal->position)
        *goal = (struct contact_goal){ newest, now_us };
    return goal->since_us != 0 && now_us - goal->since_us >= PATIENCE_US;
}

/* A new leader keeps the finding of the previous one until the member has stored entries. */
static void contact_judge_storing(struct contact *contact, uint64_t stored, uint64_t last_index, int64_t now_us)
{
    if (stored >= (contact->storing.since_us != 0 ? contact->storing.position : last_index))
        contact->unstored = false;
    if (contact_is_late(&contact->storing, stored, last_index, now_us))
        contact->unstored = true;
}

/*
 * The last report of a host that has gone down stays recent for failure_timeout, and one that has booted needs a moment
 * to catch up. Neither says anything about its disk.
 */
static bool contact_blames_member(struct contact *contact, const struct report *report, const struct peer_report *peer,
                                  int64_t now_us)
{
    const int64_t heard_at_us = now_us - peer->age_us;

    if (!peer->lacks_log || contact->lacks_since_us == 0)
        contact->lacks_since_us = peer->lacks_log ? now_us : 0;
    if (!report || report_departs(report)) {
        contact->heard_since_us = 0;
        return false;
    }
    if (contact->heard_since_us == 0 || report->start_no != contact->start_no)
        contact->heard_since_us = heard_at_us;
    contact->start_no = report->start_no;
    return peer->lacks_log && heard_at_us > contact->lacks_since_us &&
           heard_at_us - contact->heard_since_us >= PATIENCE_US;
}

/* The applied versions are compared too, because only a leader that is heard can say what is stored. */
static void contact_observe_logs(struct contacts *contacts, const struct cluster *cluster,
                                 const struct log_progress *log, struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    const struct report *leader = NULL;
    uint64_t newest = cluster->version;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = contact_find_recent(cluster, &peers[i]);
        if (!report || cluster->members[i].keys.untrusted)
            continue;
        newest = report->applied > newest ? report->applied : newest;
        leader = report->leads ? report : leader;
    }
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = contact_find_recent(cluster, &peers[i]);
        struct contact *contact = &contacts->members[i];
        if (log->last_index != 0) {
            contact_judge_storing(contact, log->stored[i], log->last_index, now_us);
        } else {
            contact->storing.since_us = 0;
            if (leader)
                contact->unstored = contact_report_find(&leader->contact, cluster->members[i].node_id).unstored;
        }
        bool late = contact_is_late(&contact->applying, report ? report->applied : newest, newest, now_us);
        peers[i].lacks_log = contact->unstored || late || (report && report->contact.held_up);
        peers[i].fails_log = contact_blames_member(contact, report, &peers[i], now_us);
    }
}

/* Sorts the members that a report names into two sets, as bits by index. */
static void contact_read_report(const struct cluster *cluster, const struct report *report, uint32_t *silent,
                                uint32_t *heard)
{
    for (uint32_t at = 0; at < report->contact.count; at++) {
        const struct contact_row *row = &report->contact.rows[at];
        const struct member *member = cluster_member(cluster, row->node_id);
        if (member)
            *(row->silent ? silent : heard) |= 1U << (member - cluster->members);
    }
}

/* A link is broken if one member gets no reports from another one that is known to run. */
static void contact_observe_links(struct contacts *contacts, const struct cluster *cluster,
                                  struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    uint32_t silent[MEMBERS_MAX] = { 0 };
    uint32_t running = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (contact_find_recent(cluster, &peers[i]))
            contact_read_report(cluster, peers[i].report, &silent[i], &running);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        peers[i].misses = 0;
        for (uint32_t other = 0; other < cluster->member_count; other++) {
            int64_t *since_us = &contacts->members[i].missed_since_us[other];
            if (!((silent[i] & running) >> other & 1))
                *since_us = 0;
            else if (*since_us == 0)
                *since_us = now_us;
            else if (now_us - *since_us >= PATIENCE_US)
                peers[i].misses |= 1U << other;
        }
    }
}

void contact_observe(struct contacts *contacts, const struct cluster *cluster, const struct log_progress *log,
                     struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (contacts->members[i].raft_id != cluster->members[i].raft_id)
            contacts->members[i] = (struct contact){ .raft_id = cluster->members[i].raft_id };
    if (contacts->last_index != log->last_index)
        contacts->appended_at_us = now_us;
    contacts->last_index = log->last_index;
    contact_observe_logs(contacts, cluster, log, peers, now_us);
    contact_observe_links(contacts, cluster, peers, now_us);
    packet_loss_judge(cluster, peers, contacts->lossy_since_us, now_us);
}

/*
 * There is no test while no voter can be spared: no failure is survivable then, and an absent voter would only fall
 * further behind. There is none either while the primary cannot write its files, because a failed write of the log
 * ends its daemon.
 */
bool contact_begin_test(struct contacts *contacts, const struct cluster *cluster,
                        const struct peer_report peers[MEMBERS_MAX], int64_t now_us)
{
    uint32_t storing = 0;

    if (contacts->last_index == 0 || now_us - contacts->appended_at_us < TEST_EVERY_US ||
        cluster->operation.kind != OPERATION_NONE)
        return false;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = contact_find_recent(cluster, &peers[i]);
        bool unwritable = report && report->service.hindered & HINDERED(OWN_FILES);
        if (unwritable && cluster->members[i].node_id == cluster->primary.node_id)
            return false;
        storing += cluster->members[i].voter && !unwritable && !contacts->members[i].unstored;
    }
    contacts->appended_at_us = now_us;
    return storing > cluster_majority(cluster);
}

/* The value falls at once and rises slowly, so that one late answer changes little. */
void contact_note_answer(struct contact *contact, uint64_t round, int64_t took_us)
{
    if (round <= contact->answered_round)
        return;
    contact->answered_round = round;
    if (contact->round_trip_us == 0 || took_us < contact->round_trip_us)
        contact->round_trip_us = took_us;
    else
        contact->round_trip_us += (took_us - contact->round_trip_us) / SMOOTHING;
}
