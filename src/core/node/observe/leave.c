/* leave.c - notes that the daemon ends, and how far the log has followed. See state/leave.h. */
#include "core/node/facts/leave.h"
#include "core/node/observe/observe.h"

void leave_begin(struct node_view *view, const struct cluster *cluster, uint32_t restart_ms, int64_t now_us)
{
    struct leave *leave = &view->leave;
    /* The usual lease covers the guard's time and the new daemon's start. Its signs are due a failure_timeout earlier.
     */
    uint32_t lease_ms = restart_ms + cluster->policy.lease_ttl_ms + cluster->policy.failure_timeout_ms;

    if (leave->lease_ms != 0 || restart_ms == 0 || !leave_is_worth_it(view, cluster, now_us))
        return;
    leave->until_us = now_us + LEAVE_PATIENCE_US;
    leave->lease_ms = lease_ms < LEASE_MS_MAX ? lease_ms : LEASE_MS_MAX;
    leave->policy_version = cluster->policy_version;
}

void leave_observe(struct node_view *view, const struct cluster *cluster)
{
    struct leave *leave = &view->leave;

    if (view->hello && leave->hello_at == 0)
        leave->hello_at = cluster->version;
}
