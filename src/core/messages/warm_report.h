/* warm_report.h - how much of the primary's hot pages a member has in memory. No decision about safety reads it. */
#ifndef RAFTMGR_CORE_MESSAGES_WARM_REPORT_H
#define RAFTMGR_CORE_MESSAGES_WARM_REPORT_H

#include "base/base.h"

#define WARM_DUE_MB_MAX ((1U << 24) - 1)

/* The numbers are those in reports. */
enum warm_state {
    WARM_OFF = 0,     /* by keep_warm, or an earlier release: it neither warms nor lists its pages */
    WARM_UNKNOWN = 1, /* nothing is measured yet */
    WARM_SMALL = 2,   /* the data is too small for a cold cache to matter */
    WARM_FAILED = 3,
    WARM_YIELDS = 4, /* to replay */
    WARM_READING = 5,
    WARM_FULL = 6, /* it has what fits into its memory */
    WARM_DONE = 7,
};

struct warm_report {
    enum warm_state state;
    uint32_t percent; /* only if warm_is_measured() */
    uint32_t due_mb;  /* what it still means to read */
    bool busy;        /* the primary had clients when it listed its pages */
    bool hurried;     /* all this is from a round that has begun for a switchover */
    uint32_t awaits;  /* a switchover on this member waits for that member: its index plus 1; 0: none */
};

static inline bool warm_is_measured(enum warm_state state)
{
    return state >= WARM_READING;
}

#endif
