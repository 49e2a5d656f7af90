/* hang.c - see hang.h. */
#include "core/host/hang.h"

#define STALLS 3

static int64_t hang_at_most_one_look(int64_t ms)
{
    if (ms < 0) /* a thread has ended */
        return 0;
    return ms < HANG_LOOK_MS ? ms : HANG_LOOK_MS;
}

/*
 * A loop that does not sleep is charged only for the processor time that it gets, which spares a starved one. A lock
 * may belong to another thread, so that thread is judged in the same way. Within a call on a file, any other sleep
 * may be a wait for a network file system.
 */
int64_t hang_wasted_ms(const struct hang_look *look)
{
    if (look->traced)
        return 0;
    if (look->sleeps && look->awaits_lock)
        return look->other_is_busy ? hang_at_most_one_look(look->others_ms) : HANG_LOOK_MS;
    return look->sleeps && !look->in_disk_call ? HANG_LOOK_MS : hang_at_most_one_look(look->own_ms);
}

/* By then the cluster has given up on this daemon, so its end causes no failover that the hang has not caused. */
int64_t hang_limit_ms(int64_t timeout_ms, const struct policy *policy)
{
    int64_t least_ms = STALLS * policy_stall_us(policy) / 1000;

    if (timeout_ms == 0)
        return 0;
    least_ms = least_ms > HANG_LIMIT_MIN_MS ? least_ms : HANG_LIMIT_MIN_MS;
    return timeout_ms > least_ms ? timeout_ms : least_ms;
}
