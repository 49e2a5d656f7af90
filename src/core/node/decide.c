/*
 * decide.c - what one member does with its own PostgreSQL: the order of its rules. Read it from node_decide() at the
 * end upwards.
 *
 * The order matters. A server that may not write is stopped before anything else is considered. A fence comes before
 * any role. The role comes from the committed state, never from the state in which PostgreSQL happens to be (G2, G7).
 * Then the care may add what the role has left to it, and the gate checks the result.
 */
#include "core/node/decide.h"

#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/leave.h"
#include "core/node/gate/gate.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/steps.h"

static void decide_role(struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    bool mine = cluster->primary.node_id == turn->view->node_id;

    if (turn->view->pg.state == PG_UNKNOWN)
        node_because(turn, WHY_ACTING, "the state of PostgreSQL is not known yet");
    else if (cluster_follows(cluster))
        node_follower(turn);
    else if (cluster_fenced(cluster) && mine)
        node_fenced_primary(turn);
    else if (cluster_fenced(cluster))
        node_fenced_standby(turn);
    else if (mine && cluster->operation.kind == OPERATION_SWITCHOVER && cluster->primary.phase == PRIMARY_ACTIVE)
        node_switchover_primary(turn);
    else if (mine && cluster->primary.phase == PRIMARY_ELECTED)
        node_elected(turn);
    else if (mine)
        node_primary(turn);
    else
        node_standby(turn);
}

static void decide_server(struct node_turn *turn)
{
    node_report_lapse(turn);
    node_announce_directory(turn);
    node_reserve_timeline(turn);
    if (node_awaits_mark(turn))
        return;
    decide_role(turn);
    node_care_for_role(turn);
    node_follow_order(turn);
    node_take_data_back(turn);
    node_read_damaged_again(turn);
    node_keep_serving(turn);
    if (turn->view->host_stops)
        node_stop_with_host(turn);
    else if (turn->view->restart == RESTART_CHECKPOINT || turn->view->restart == RESTART_STOP)
        node_restart_by_order(turn);
    node_hasten_smart_stop(turn);
    node_leave(turn, leave_is_worth_it(turn->view, turn->cluster, turn->now_us));
}

/*
 * The data directory is another PostgreSQL system's: its file system is not mounted, it is another cluster's volume, or
 * a new initdb. The member then counts as one without data. The directory gets no identity, and is not started,
 * compared or reported. Only a clone replaces it, if `rejoin` allows one.
 */
static void decide_other_system(struct node_turn *turn)
{
    const struct node_view *seen = turn->view;
    struct node_view without = *seen;

    if (node_pg_runs(&seen->pg)) {
        node_stop_other_system(turn);
        return;
    }
    without.directory = (struct directory_id){ 0 };
    without.pg = (struct pg_status){ .state = seen->pg.state == PG_UNKNOWN ? PG_UNKNOWN : PG_ABSENT };
    without.pg.at_us = seen->pg.at_us;
    without.pg.programs_major = seen->pg.programs_major;
    turn->other_system = true;
    turn->view = &without;
    decide_server(turn);
    turn->view = seen;
}

static void node_decide_member(struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->removed) {
        node_removed(turn);
    } else if (turn->cluster->cluster_id == 0) {
        node_because(turn, WHY_NOT_FOUNDED, NULL);
    } else if (!turn->self || turn->self->raft_id != view->raft_id) {
        node_because(turn, WHY_NOT_ADMITTED, NULL);
    } else if (!view->hello) {
        node_because(turn, WHY_STARTING, NULL);
    } else if (view->kind == NODE_WITNESS) {
        node_because(turn, WHY_WITNESS, NULL);
        node_register_again(turn);
    } else if (node_stops_without_volume(turn)) {
        return;
    } else if (node_change_holds(turn)) {
        if (view->host_stops && !work_owns_data(&view->work))
            node_stop_with_host(turn);
    } else {
        if (node_other_system(turn->cluster, &view->pg))
            decide_other_system(turn);
        else
            decide_server(turn);
        node_change_beside(turn);
        logical_list_slots(turn);
        node_register_again(turn);
    }
}

void node_decide(const struct cluster *cluster, const struct node_view *view, int64_t now_us, struct node_plan *plan)
{
    struct node_turn turn = {
        .cluster = cluster,
        .view = view,
        .self = cluster_member(cluster, view->node_id),
        .now_us = now_us,
        .plan = plan,
    };

    /* The commands are large, and most plans have none. */
    memset(plan, 0, offsetof(struct node_plan, action) + PG_ACTION_CLEARED);
    plan->guard = WISH_LEAVE;
    plan->wake_at_us = now_us + 1000000;
    node_decide_member(&turn);
    node_in_place_of_guard(&turn);
    node_final_gate(&turn);
    node_pace_action(&turn);
    node_report_grants(&turn);
    node_pace_proposals(&turn);
    node_keep_identity(&turn);
    node_report_health(&turn);
}
