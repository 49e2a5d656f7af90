/*
 * outage.h - divides the time without commits around a change of the primary into steps.
 *
 * Each member measures this on its own clock, from the log and the reports. A step begins where the one before it ends,
 * so the steps add up to the whole outage. No decision depends on the result.
 */
#ifndef RAFTMGR_CORE_LEADER_OUTAGE_H
#define RAFTMGR_CORE_LEADER_OUTAGE_H

#include "core/assess/assess.h"

enum outage_step {
    OUTAGE_DETECT,
    OUTAGE_STOP,
    OUTAGE_ELECT,
    OUTAGE_LEASE,
    OUTAGE_PROMOTE,
    OUTAGE_CONFIRM,
    OUTAGE_STEPS
};

struct outage_step_row {
    const char *name; /* in the log and in JSON */
    const char *text;
};
extern const struct outage_step_row outage_steps[OUTAGE_STEPS];

struct outage {
    int64_t served_at_us;   /* the last sign that the primary served; 0: there was none */
    int64_t observed_at_us; /* this member's last turn, */
    int64_t returned_at_us; /* and when it last came back from a standstill; 0: it never did */
    int64_t stalled_at_us;  /* the primary stalls or is down, and has served until about then; 0: it serves */
    int64_t known_at_us;    /* the last turn with a report of the primary's state */
    int64_t counted_to_us;  /* the steps cover the time up to here; 0: no outage is in progress */
    enum outage_step step;  /* the one in progress */
    int64_t step_us[OUTAGE_STEPS];
    struct token token; /* of the primary that has ended the outage; 0: none has, and step_us is incomplete */
};

/* Call it in each turn. Returns true when an outage has just ended that this member has seen from its beginning. */
bool outage_observe(struct outage *outage, const struct cluster *cluster, const struct peer_report peers[MEMBERS_MAX],
                    int64_t now_us);

int64_t outage_total_us(const struct outage *outage);

#endif
