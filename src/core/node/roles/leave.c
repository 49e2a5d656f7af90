/* leave.c - the long lease for a restart of the primary's daemon, and the way back. See state/leave.h. */
#include "core/node/facts/permission.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/steps.h"

#define MS INT64_C(1000)
#define LOOK_US (5 * MS)

static void leave_propose_max(struct node_turn *turn, uint32_t lease_ms)
{
    node_propose(turn, COMMAND_LEASE_MAX)->lease_max =
        (struct command_lease_max){ lease_ms, turn->cluster->policy_version };
}

/*
 * lease_max may still be high from the restart before, with a command under way that lowers it. That command names the
 * old policy_version. So the long lease waits for a new one (R53).
 */
static void leave_take_long_lease(struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct leave *leave = &turn->view->leave;

    if (cluster->policy_version != leave->policy_version && cluster->lease_max_ms >= leave->lease_ms)
        turn->plan->lease_us = leave->lease_ms * MS;
    else if (leave->lease_ms > cluster->policy.lease_ttl_ms)
        leave_propose_max(turn, leave->lease_ms);
}

/*
 * The long lease was that of an earlier daemon, or of a primary that has stopped writing since. This daemon has only
 * short ones, and has given the guard the deadline of one. With fence_wait = none, a replaced primary may still have
 * its lease: then the leader lowers lease_max, when that time is over.
 */
static bool leave_is_short_again(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct node_view *view = turn->view;
    int64_t ttl_us = cluster->policy.lease_ttl_ms * MS;
    bool inherited =
        view->leave.hello_at > cluster->policy_version || cluster->primary.permitted_at > cluster->policy_version;

    return inherited && cluster->policy.fence_wait == FENCE_WAIT_LEASE && view->lease.length_us <= ttl_us &&
           view->lease.end_us <= turn->now_us + ttl_us && view->guard_kill_at_us <= view->lease.end_us;
}

void node_leave(struct node_turn *turn, bool worth_it)
{
    const struct cluster *cluster = turn->cluster;
    const struct leave *leave = &turn->view->leave;

    if (leave->lease_ms != 0 && turn->now_us + LOOK_US < turn->plan->wake_at_us)
        turn->plan->wake_at_us = turn->now_us + LOOK_US;
    if (!leave_holds_lease(turn->view, cluster, turn->now_us))
        return;
    /* Also if the daemon that raised it was another one, and has died. */
    if (leave->lease_ms == 0 && cluster->lease_max_ms > cluster->policy.lease_ttl_ms && leave_is_short_again(turn))
        leave_propose_max(turn, cluster->policy.lease_ttl_ms);
    if (leave->lease_ms != 0 && turn->now_us < leave->until_us && worth_it)
        leave_take_long_lease(turn);
}
