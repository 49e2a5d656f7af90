/*
 * final_gate.c - asks about the last copy once more, after the plan is complete (G3.25).
 *
 * Each rule that stops, rewinds or clones asks for itself, because it can say why it waits. This gate drops the action
 * of a rule that has forgotten to ask. It should never have to act, and the tests fail if it does.
 */
#include "core/node/facts/facts.h"
#include "core/node/facts/keeping.h"
#include "core/node/gate/gate.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

/*
 * Returns whether the server may write, or may be promoted by an order that it has received already. Fencing depends
 * on its stop. ACT_KILL serves fencing too, and is never examined here.
 */
static bool gate_server_may_write(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->pg.state != PG_STANDBY || node_may_become_primary(view))
        return true;
    return turn->cluster->primary.node_id == view->node_id && !cluster_follows(turn->cluster);
}

static bool gate_is_ordered(const struct node_turn *turn)
{
    const struct member *self = turn->self;

    if (reinit_clones(&self->reinit))
        return true;
    /* An upgrade or a restore stops all servers, and keeps their data. */
    if (turn->plan->why == WHY_CHANGE_STOPS)
        return true;
    /* "rmctl cluster follow --rewind" */
    if (cluster_follows(turn->cluster) && turn->plan->action.kind != ACT_CLONE &&
        cluster_lets_rewind(turn->cluster, self, turn->view->source.look.end.timeline))
        return true;
    /* For a rewind or clone, last_copy_find() knows which evidence a write-off overrules. */
    return self->written_off && turn->plan->action.kind == ACT_STOP;
}

/* These are all exemptions. An ordered restart is not among them, because its operator expects the server back. */
static bool gate_is_exempt(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    if (view->removed || !turn->self)
        return true;
    /* The evidence describes the node's own data, which is not there. */
    if (node_other_system(turn->cluster, &view->pg))
        return true;
    if (turn->plan->action.kind == ACT_STOP && (gate_server_may_write(turn) || view->host_stops || view->pg.stopping))
        return true;
    return gate_is_ordered(turn);
}

/* A clone sets the old data aside, whereas the base backup that may replace a rewind keeps none of it. */
static bool gate_finds_last_copy(struct node_turn *turn)
{
    const struct pg_action *action = &turn->plan->action;

    if (action->kind == ACT_STOP)
        return node_is_last_copy(turn, GIVE_UP_SERVER);
    if (action->kind == ACT_CLONE)
        return node_refuses_copy(turn, ACT_CLONE);
    return node_is_last_copy(turn, action->may_copy ? GIVE_UP_DATA : GIVE_UP_WAL);
}

void node_protect_last_copy(struct node_turn *turn)
{
    struct pg_action *action = &turn->plan->action;

    if (action->kind != ACT_STOP && action->kind != ACT_REWIND && action->kind != ACT_CLONE)
        return;
    if (gate_is_exempt(turn) || !gate_finds_last_copy(turn))
        return;
    turn->plan->withheld = action->kind;
    turn->plan->forget_directory = false;
    action->kind = ACT_NONE;
    node_because_of(turn, WHY_STANDBY_LAST_COPY, PROBLEM_STANDBY_KEEPS_DATA,
                    turn->plan->withheld == ACT_STOP
                        ? "its server is not stopped, because it may not start again. Copy what you need while it runs"
                        : "it is not rewound or cloned, because it may have data that the primary lacks");
}
