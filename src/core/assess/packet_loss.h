/*
 * packet_loss.h - finds the links that lose packets, and a member whose own network is the cause.
 *
 * Each member watches how often TCP has to send its messages again, and reports a state for each of its links. A lost
 * acknowledgment also causes a retransmission, so both ends notice a loss in either direction. A retransmission counts
 * only when the other host answers afterwards. A host that is off, or a link that is cut once, is therefore not lossy.
 */
#ifndef RAFTMGR_CORE_ASSESS_PACKET_LOSS_H
#define RAFTMGR_CORE_ASSESS_PACKET_LOSS_H

#include "core/assess/assess.h"

/* What one member remembers of its link to another one. */
struct link_meter {
    struct link_counts counts; /* at the last sample */
    int64_t answered_at_us;    /* when the other host last acknowledged a packet */
    uint32_t score;            /* rises with each loss, and falls with each packet that arrives at the first attempt */
    bool unanswered;           /* a packet was sent again, and nothing was acknowledged since */
    enum link_state state;
};

/* Takes a sample of the counters, and updates meter->state. */
void link_meter_observe(struct link_meter *meter, const struct cluster *cluster, struct link_counts counts,
                        int64_t now_us);

/*
 * A full line drops packets too, and then nothing is broken. TCP slows down on a broken link, whereas a line fills
 * because the traffic has grown. So a host with lossy links that moves much more than usual has a full line.
 */
struct traffic_meter {
    uint64_t bytes; /* the host's counter at the last sample */
    int64_t at_us;
    uint64_t usual_rate; /* bytes per second, in the minutes before its links began to lose packets */
    int64_t full_at_us;  /* the last sample that showed much more; 0: none has */
};

#define TRAFFIC_EVERY_US INT64_C(5000000)

/* Takes a sample. `self` has the findings of packet_loss_judge() about this host. */
void traffic_meter_observe(struct traffic_meter *meter, const struct peer_report *self, uint64_t bytes, int64_t now_us);
/* Returns whether the host's own traffic explains the loss on its links. */
bool traffic_meter_is_full(const struct traffic_meter *meter, const struct peer_report *self, int64_t now_us);

/*
 * Sets `lossy_links` and `loses_packets` in peers[], from the states that the members report. since_us[] is its memory,
 * and goes by index like peers[].
 */
void packet_loss_judge(const struct cluster *cluster, struct peer_report peers[MEMBERS_MAX],
                       int64_t since_us[MEMBERS_MAX], int64_t now_us);

#endif
