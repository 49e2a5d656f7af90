/*
 * hang.h - decides when the daemon's loop hangs (docs/decisions/0015-a-datagram-to-systemd.md).
 *
 * The rule adds up the time that the loop has wasted, as seen in one look each second. It compares no readings of a
 * clock, so a pause of the whole process counts as one look, however long it is.
 */
#ifndef RAFTMGR_CORE_HOST_HANG_H
#define RAFTMGR_CORE_HOST_HANG_H

#include "core/settings/policy.h"

#define HANG_LOOK_MS 1000
#define HANG_LIMIT_MIN_MS 10000

/* One look at a loop that has not come round since the previous look. */
struct hang_look {
    bool traced;        /* a debugger or strace is attached */
    bool in_disk_call;  /* see base/blocking.h */
    bool sleeps;        /* interruptibly, so it waits for neither a processor nor a block device */
    bool awaits_lock;   /* without a time limit */
    bool other_is_busy; /* another thread runs, or waits for a processor or a block device */
    int64_t own_ms;     /* the processor time of the loop since the previous look, */
    int64_t others_ms;  /* and that of the other threads */
};

/* Returns how much of the time since the previous look counts towards the limit. */
int64_t hang_wasted_ms(const struct hang_look *look);
/* Returns the limit for this value of hang_timeout. 0 means that there is none. */
int64_t hang_limit_ms(int64_t timeout_ms, const struct policy *policy);

#endif
