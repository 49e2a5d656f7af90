/*
 * guard.c - arms the guard of a primary, and chooses the length of its lease (G1.11, G1.12).
 *
 * The fence module keeps the server silent from the guard's deadline on. So the stop can wait for a grace, and a lease
 * that comes late costs clients a wait. That in turn lets the lease be short. Both rest on the word of the running
 * server.
 */
#include "core/node/steps/guard.h"

#include "core/node/facts/permission.h"
#include "core/node/facts/successor.h"
#include "core/node/steps/steps.h"

#define MS INT64_C(1000)
#define SLOW_KEPT_US (10000 * MS) /* the queue of a full link empties and fills again */
#define KILL_TIMES 4              /* in a short lease, at least: the module closes one or two of them before its end */

void node_guard_by_lease(struct node_turn *turn)
{
    turn->plan->guard = WISH_PRIMARY;
    turn->plan->guard_kill_at_us = lease_kill_at_us(&turn->view->lease);
    turn->plan->guard_by_lease = true;
}

/* The other members could replace this primary now, and none of them fills its link with a copy of the data. */
static bool module_gains_by_short_lease(const struct node_view *view, const struct cluster *cluster)
{
    uint32_t voters = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        if (report && (report->acting == ACT_CLONE || report->acting == ACT_REWIND))
            return false;
        voters += report && cluster->members[i].voter;
    }
    return voters >= cluster_majority(cluster) && service_has_successor(view, cluster);
}

/*
 * A short lease only hastens a failover, so it is used only while one is possible. After a renewal was overdue or
 * missed, the primary asks for the usual length, which far or slow voters can still grant. The grace must leave time
 * for that.
 */
void node_module_shorten_lease(struct node_turn *turn)
{
    const struct policy *policy = &turn->cluster->policy;
    uint32_t least_ms = KILL_TIMES * policy->guard_kill_time_ms;
    uint32_t short_ms = policy->failure_timeout_ms > least_ms ? policy->failure_timeout_ms : least_ms;
    int64_t slow_at_us = turn->view->lease.slow_at_us;

    if (slow_at_us != 0 && turn->now_us - slow_at_us < SLOW_KEPT_US)
        return;
    if (node_module_grace_us(turn->view) >= short_ms * MS && node_lease_valid(turn) && !node_module_is_closed(turn) &&
        module_gains_by_short_lease(turn->view, turn->cluster) && short_ms < policy->lease_ttl_ms)
        turn->plan->lease_us = short_ms * MS;
}

void node_arm_guard(struct node_turn *turn)
{
    if (turn->cluster->pause == PAUSE_ON) {
        turn->plan->guard = WISH_PAUSED;
    } else if (node_lease_valid(turn)) {
        node_guard_by_lease(turn);
    }
}

/* A guard that runs is armed in this turn, which is a part of taking the lease. */
void node_await_guard(struct node_turn *turn)
{
    node_because(turn, turn->view->guard_alive ? WHY_ELECTED_LEASE : WHY_PRIMARY_NO_GUARD, NULL);
}
