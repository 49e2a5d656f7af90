/*
 * contact.h - finds the members that do not store the Raft log, and the links between members that do not work.
 *
 * A report proves only that a daemon runs and that one small message has arrived. A failover also needs voters that
 * write log entries to disk and reach each other. The Raft leader knows what each member has stored, so it checks that
 * and reports the result. In an idle cluster it appends an empty entry every few seconds to have something to check.
 */
#ifndef RAFTMGR_CORE_ASSESS_CONTACT_H
#define RAFTMGR_CORE_ASSESS_CONTACT_H

#include "core/assess/packet_loss.h"

/* What the Raft leader knows about the members' logs. */
struct log_progress {
    uint64_t last_index;          /* of its own log; 0: this member is not the leader */
    uint64_t stored[MEMBERS_MAX]; /* the newest entry on each member's disk, by index in cluster->members */
};

/* A position that a member is expected to reach soon. */
struct contact_goal {
    uint64_t position;
    int64_t since_us; /* 0: the member is up to date */
};

struct contact {
    uint64_t raft_id; /* the row is cleared when another member takes its index */
    struct contact_goal storing, applying;
    uint64_t answered_round;              /* the newest lease renewal of this node that it has answered */
    int64_t round_trip_us;                /* of such answers, smoothed; 0: not known */
    bool unstored;                        /* by the newest statement of a Raft leader */
    uint64_t start_no;                    /* of its daemon, */
    int64_t heard_since_us;               /* and since when that reports; 0: it does not */
    int64_t lacks_since_us;               /* since when it lacks entries; 0: it does not */
    int64_t missed_since_us[MEMBERS_MAX]; /* since when it gets no reports from that running member; 0: it does */
    struct link_meter link;
};

struct contacts {
    struct contact members[MEMBERS_MAX]; /* by index in cluster->members */
    uint64_t last_index;
    int64_t appended_at_us;              /* when last_index last changed */
    int64_t metered_at_us;               /* when the links were last sampled */
    int64_t lossy_since_us[MEMBERS_MAX]; /* see packet_loss_judge() */
    struct traffic_meter traffic;
    bool line_is_full; /* see traffic_meter_is_full() */
};

/* Updates the memory, and sets the findings about logs and links in peers[]. Call it in each turn. */
void contact_observe(struct contacts *contacts, const struct cluster *cluster, const struct log_progress *log,
                     struct peer_report peers[MEMBERS_MAX], int64_t now_us);
/* Returns whether this member is the Raft leader and should append an empty entry now. If so, notes the time. */
bool contact_begin_test(struct contacts *contacts, const struct cluster *cluster,
                        const struct peer_report peers[MEMBERS_MAX], int64_t now_us);
/* Notes how long a voter took to answer a lease renewal. */
void contact_note_answer(struct contact *contact, uint64_t round, int64_t took_us);

#endif
