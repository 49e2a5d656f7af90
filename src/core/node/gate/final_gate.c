/*
 * final_gate.c - checks the action of a complete plan once more, before a server may write (G1.7), and before a last
 * copy is given up (G3.25).
 *
 * Each rule asks for itself, because it can say why it waits. This gate drops the action of a rule that has forgotten
 * to ask. It should never have to act, and the tests fail if it does.
 */
#include "core/node/facts/facts.h"
#include "core/node/facts/keeping.h"
#include "core/node/facts/permission.h"
#include "core/node/gate/gate.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

/*
 * Returns what this node lacks to make its server writable with the planned action, or NULL if it lacks nothing.
 * There are no exemptions. During a pause, the pause is the primary's lease, and its guard stands by (G1.8).
 */
static const char *gate_find_missing_right(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct node_view *view = turn->view;
    const struct pg_action *action = &turn->plan->action;
    const bool promotes = action->kind == ACT_PROMOTE;

    /* Before its HELLO is applied, a daemon may see the state of long ago (G2.4). */
    if (!view->hello || view->removed || !turn->self || turn->self->raft_id != view->raft_id)
        return "its server stays closed to writes, because this daemon is no current member";
    /* A FENCE ends the role, and a standby cluster is always fenced. */
    if (!cluster_is_primary(cluster, view->node_id) ||
        cluster->primary.phase != (promotes ? PRIMARY_ELECTED : PRIMARY_ACTIVE))
        return "its server stays closed to writes, because the cluster has not given it that role";
    if (!token_is(action->token, cluster->token) || !token_is(action->conf.token, cluster->token))
        return "its server stays closed to writes, because the plan is not for the current token";
    /* A start in place keeps the token, so it needs a permission that is newer than the last stop (G2.1). */
    if (!promotes && cluster->primary.permitted_at <= view->stopped_at)
        return "its server stays closed to writes, because the cluster has not permitted another start";
    if (!node_lease_valid(turn))
        return "its server stays closed to writes, because it has no lease";
    if (!node_guard_armed(turn))
        return "its server stays closed to writes, because its guard is not armed";
    return NULL;
}

static void gate_protect_writes(struct node_turn *turn)
{
    const char *missing = gate_find_missing_right(turn);

    if (!missing)
        return;
    turn->plan->withheld = turn->plan->action.kind;
    turn->plan->action.kind = ACT_NONE;
    node_because(turn, WHY_ELECTED_LEASE, missing);
}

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

static void gate_protect_last_copy(struct node_turn *turn)
{
    struct pg_action *action = &turn->plan->action;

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

void node_final_gate(struct node_turn *turn)
{
    const enum act_kind kind = turn->plan->action.kind;

    if (kind == ACT_PROMOTE || kind == ACT_START_PRIMARY)
        gate_protect_writes(turn);
    else if (kind == ACT_STOP || kind == ACT_REWIND || kind == ACT_CLONE)
        gate_protect_last_copy(turn);
}
