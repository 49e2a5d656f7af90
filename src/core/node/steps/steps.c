/* steps.c - the basic steps of a plan: its reason, its action and its proposals. See steps.h. */
#include "core/node/steps/steps.h"

#include "core/node/facts/high_water.h"
#include "core/node/state/plan.h"
#include "core/node/steps/retain.h"

void node_because(struct node_turn *turn, enum why why, const char *detail)
{
    node_because_of(turn, why, PROBLEM_NONE, detail);
}

void node_because_of(struct node_turn *turn, enum why why, enum problem_name problem, const char *detail)
{
    turn->plan->problem = problem;
    turn->plan->why = why;
    (void)text_copy(turn->plan->waiting, sizeof turn->plan->waiting, detail ? detail : "");
}

struct pg_action *node_want(struct node_turn *turn, enum act_kind kind, int64_t timeout_us, const struct pg_conf *conf)
{
    struct pg_action *action = &turn->plan->action;

    memset(action, 0, PG_ACTION_CLEARED);
    action->kind = kind;
    action->timeout_us = timeout_us;
    action->token = turn->cluster->token;
    action->seen = turn->view->pg.timeline;
    action->directory = turn->view->directory;
    action->cluster_id = turn->cluster->cluster_id;
    action->drops_histories = cluster_follows(turn->cluster) && !turn->view->pg.needs_wal;
    action->may_be_reset = high_water_check(turn->view).is_short;
    gap_protect(turn->view, action);
    if (kind == ACT_START_STANDBY)
        logical_plan_start(turn->cluster, turn->view, &action->slot_plan);
    if (conf)
        action->conf = *conf;
    return action;
}

struct command *node_propose(struct node_turn *turn, enum command_kind kind)
{
    struct command *command = &turn->plan->commands[turn->plan->command_count];

    assert(turn->plan->command_count < PLAN_COMMANDS);
    turn->plan->command_count++;
    memset(command, 0, sizeof *command);
    command->kind = kind;
    return command;
}

void node_because_no_data(struct node_turn *turn)
{
    if (turn->view->pg.volumes != VOLUMES_COMPLETE)
        node_because(turn, WHY_NO_VOLUME, NULL);
    else if (turn->view->pg.unreadable)
        node_because(turn, WHY_UNREADABLE, NULL);
    else
        node_because(turn, turn->other_system ? WHY_OTHER_SYSTEM : WHY_NO_DATA, NULL);
}

void node_kill(struct node_turn *turn, enum why why)
{
    turn->plan->guard = WISH_PRIMARY;
    turn->plan->guard_kill_at_us = turn->now_us;
    turn->plan->guard_by_lease = false;
    (void)node_want(turn, ACT_KILL, STOP_TIMEOUT_US, NULL);
    node_because(turn, why, NULL);
}

/*
 * A kill would cancel the running action, and so discard its result. A failed start reports the reason that decides on
 * a repair. A standby's stop ends the remaining processes itself, and may then read the end of WAL. The logging
 * collector always outlives the postmaster, so on a slow host every attempt would be canceled.
 */
void node_end_orphans(struct node_turn *turn, enum why why)
{
    const struct node_view *view = turn->view;

    if (view->acting != ACT_START_STANDBY && (view->acting != ACT_STOP || view->pg.was_primary))
        (void)node_want(turn, ACT_KILL, STOP_TIMEOUT_US, NULL);
    node_because(turn, why, "stopping the remaining processes of the old server");
}

bool node_restart_for_parameters(struct node_turn *turn)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->state != PG_STANDBY || !pg->low_parameter[0])
        return false;
    node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = 10000000;
    node_because(turn, WHY_STANDBY_PARAMETERS, NULL);
    return true;
}
