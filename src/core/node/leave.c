/* leave.c - the long lease for a restart of the primary's daemon, and the way back. See leave.h. */
#include "core/node/node.h"

#define MS INT64_C(1000)
#define LOOK_US (5 * MS)

/* Other daemons recognise the command by this very text, so it belongs to format 1. */
#define RAISED_TEXT "lease_ttl is raised for a moment, because the primary's raftmgrd stops"
#define RESTORED_TEXT "lease_ttl is set back"

static bool leave_is_raised(const struct leave *leave, const struct cluster *cluster)
{
    return leave->raised_at != 0 && leave->raised_at == cluster->policy_version;
}

/* This node is the primary of a cluster at rest, with a lease and an armed guard. */
static bool leave_holds_lease(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    return view->hello && cluster_is_primary(cluster, view->node_id) && cluster->primary.phase == PRIMARY_ACTIVE &&
           cluster->operation.kind == OPERATION_NONE && cluster->pause == PAUSE_OFF &&
           lease_valid(&view->lease, cluster, now_us) && view->guard_alive && view->guard_mode == WISH_PRIMARY &&
           view->guard_kill_at_us > now_us;
}

bool leave_is_worth_it(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct pg_status *pg = &view->pg;

    return leave_holds_lease(view, cluster, now_us) && pg->state == PG_PRIMARY && !pg->stopping &&
           !stall_is_overdue(view, cluster, now_us) && !pg->write_failed && !view->host_stops &&
           !node_acts(view, ACT_STOP) && !node_acts(view, ACT_KILL);
}

void leave_begin(struct node_view *view, const struct cluster *cluster, uint32_t restart_ms, int64_t now_us)
{
    struct leave *leave = &view->leave;
    /* The usual lease covers the guard's time and the new daemon's start. Its signs are due a failure_timeout earlier.
     */
    uint32_t lease_ms = restart_ms + leave->usual_ms + cluster->policy.failure_timeout_ms;

    if (leave->lease_ms != 0 || restart_ms == 0 || !leave_is_worth_it(view, cluster, now_us))
        return;
    leave->until_us = now_us + LEAVE_PATIENCE_US;
    leave->lease_ms = lease_ms < LEASE_MS_MAX ? lease_ms : LEASE_MS_MAX;
    leave->policy_version = cluster->policy_version;
}

void leave_observe(struct node_view *view, const struct cluster *cluster, const struct command *command)
{
    struct leave *leave = &view->leave;

    if (view->hello && leave->hello_at == 0)
        leave->hello_at = cluster->version;
    if (command && command->kind == COMMAND_POLICY && strcmp(command->policy.change, RAISED_TEXT) == 0)
        leave->raised_at = cluster->policy_version;
    if (!leave_is_raised(leave, cluster))
        leave->usual_ms = cluster->policy.lease_ttl_ms;
}

bool leave_is_over(const struct node_view *view, const struct cluster *cluster, int64_t now_us)
{
    const struct leave *leave = &view->leave;

    if (leave->lease_ms == 0 || now_us >= leave->until_us || !leave_is_worth_it(view, cluster, now_us))
        return true;
    return view->lease.held_length_us >= leave->lease_ms * MS &&
           view->guard_kill_at_us == lease_kill_at_us(&view->lease) && !leave_is_raised(leave, cluster);
}

int64_t leave_reported_length_us(const struct node_view *view)
{
    int64_t wanted_us = view->leave.lease_ms * MS;

    return wanted_us > view->lease.held_length_us ? wanted_us : view->lease.held_length_us;
}

static void leave_propose_ttl(struct node_turn *turn, uint32_t ttl_ms, const char *text)
{
    struct command_policy *command = &node_propose(turn, COMMAND_POLICY)->policy;

    command->policy = turn->cluster->policy;
    command->policy.lease_ttl_ms = ttl_ms;
    command->policy_version = turn->cluster->policy_version;
    (void)text_copy(command->change, sizeof command->change, text);
}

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
    else if (leave_is_raised(leave, cluster) || leave->lease_ms <= cluster->policy.lease_ttl_ms)
        return;
    else if (cluster->format >= 2)
        leave_propose_max(turn, leave->lease_ms);
    else
        leave_propose_ttl(turn, leave->lease_ms, RAISED_TEXT);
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
    if (leave_is_raised(leave, cluster))
        leave_propose_ttl(turn, leave->usual_ms, RESTORED_TEXT);
    else if (leave->lease_ms == 0 && cluster->lease_max_ms > cluster->policy.lease_ttl_ms && leave_is_short_again(turn))
        leave_propose_max(turn, cluster->policy.lease_ttl_ms);
    if (leave->lease_ms != 0 && turn->now_us < leave->until_us && worth_it)
        leave_take_long_lease(turn);
}
