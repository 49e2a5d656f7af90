/* pace.c - holds back what a plan wants too early: a second action, or a repetition of an action or a proposal. */
#include "core/node/facts/comparison.h"
#include "core/node/facts/facts.h"
#include "core/node/gate/gate.h"

#define PROPOSE_EVERY_US INT64_C(300000)
#define PROPOSE_AGAIN_US INT64_C(20000) /* if the state has changed since: a refused proposal may fit now */
#define PROPOSE_DOUBLED_MAX 5

static bool pace_is_urgent(enum act_kind kind)
{
    return kind == ACT_KILL || kind == ACT_STOP || kind == ACT_DETACH;
}

/* The pause before a failed action is tried again. */
static int64_t pace_backoff_us(const struct node_view *view)
{
    int64_t wait_us = 100000;

    for (uint32_t i = 1; i < view->failed_count && wait_us < 10000000; i++)
        wait_us *= 2;
    return view->failed_kind == ACT_KILL ? 100000 : wait_us;
}

/*
 * The next action waits until a status query has shown the effect of the last one. A server that hangs does not answer
 * the query, so a kill does not wait for it. Only after a successful kill does the next kill wait.
 */
static bool pace_kills_at_once(const struct node_view *view)
{
    bool killed = view->acting == ACT_KILL && (view->failed_at_us == 0 || view->failed_kind != ACT_KILL);

    return view->acted_at_us != 0 && !killed && (node_pg_runs(&view->pg) || node_may_become_primary(view));
}

/* A detach does not wait for that query after ACT_SLOTS, which changes nothing that it depends on. A busy standby moves
 * its slots every few seconds, so many failovers would wait. */
static bool pace_begins_at_once(const struct node_view *view, enum act_kind kind)
{
    if (kind == ACT_DETACH)
        return view->acting == ACT_SLOTS && view->acted_at_us != 0;
    return kind == ACT_KILL && pace_kills_at_once(view);
}

/* The action that runs must end: the order that it was begun for has, or it is in the way of one. */
static bool node_order_cancels(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct reinit *order = turn->self ? &turn->self->reinit : NULL;
    bool lasts = view->acting == ACT_REWIND || view->acting == ACT_CLONE || view->acting == ACT_START_STANDBY;

    if (!order || view->acted_at_us != 0)
        return false;
    if (view->acting_order != 0)
        return view->acting_order != order->at || !reinit_is_open(order);
    return lasts && reinit_clones(order) && turn->plan->action.kind != ACT_NONE && turn->plan->action.order != 0;
}

/*
 * A stop from before the failover may wait a minute for a process that does not end. The next plan stops the server in
 * a hurry (care/stops.c). A stop that only reads the WAL goes on, and so does that of a host that shuts down.
 */
static bool pace_stop_yields(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;

    return view->acting == ACT_STOP && view->acted_at_us == 0 && node_is_awaited(turn) &&
           !token_is(view->acting_token, turn->cluster->token) && node_pg_runs(&view->pg) && !view->host_stops;
}

void node_pace_action(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct pg_action *action = &turn->plan->action;

    if (view->acting != ACT_NONE && !pace_begins_at_once(view, action->kind)) {
        bool over_stop = view->acting == ACT_KILL || (view->acting == ACT_STOP && action->kind != ACT_KILL);
        bool same = view->acting == action->kind && token_is(view->acting_conf.token, action->conf.token);
        /* A checkpoint may take minutes. It is cancelled for other actions, since commits may wait for new settings. */
        bool patient = view->acting == ACT_CHECKPOINT && action->kind != ACT_NONE && action->kind != ACT_SLOTS;
        patient = patient || view->acting == ACT_RECEIVE; /* it would go on for a while, wanted or not */
        /* A primary also stops fetching WAL for other actions, because the member that sends it may have failed. */
        patient = patient || (view->acting == ACT_SLOTS && view->acting_conf.upstream != 0 &&
                              action->kind != ACT_NONE && action->kind != ACT_SLOTS && view->pg.state == PG_PRIMARY);
        patient = patient || (act_is_errand(view->acting) && action->kind != ACT_NONE);
        bool yields = (((pace_is_urgent(action->kind) || patient) && !same) || node_order_cancels(turn)) && !over_stop;
        turn->plan->cancel = (yields || pace_stop_yields(turn)) && !view->acting_cancelled;
        action->kind = ACT_NONE;
        return;
    }
    if (action->kind == ACT_START_STANDBY && comparison_holds_start(view))
        action->kind = ACT_NONE;
    if (action->kind == ACT_NONE || view->failed_at_us == 0 || action->kind != view->failed_kind)
        return;
    int64_t again_us = view->failed_at_us + pace_backoff_us(view);
    if (turn->now_us < again_us) {
        action->kind = ACT_NONE;
        turn->plan->forget_directory = false;
        if (again_us < turn->plan->wake_at_us)
            turn->plan->wake_at_us = again_us;
    }
}

/* The pause before a proposal is repeated. It grows when the proposal is refused again and again. */
static int64_t pace_proposal_us(const struct node_turn *turn)
{
    const struct proposed *last = &turn->view->proposed;

    if (last->kind != turn->plan->commands[0].kind)
        return PROPOSE_AGAIN_US;
    if (last->refused > 1)
        return PROPOSE_EVERY_US << (last->refused - 2 < PROPOSE_DOUBLED_MAX ? last->refused - 2 : PROPOSE_DOUBLED_MAX);
    return last->version != turn->cluster->version ? PROPOSE_AGAIN_US : PROPOSE_EVERY_US;
}

void node_pace_proposals(struct node_turn *turn)
{
    struct node_plan *plan = turn->plan;

    if (plan->command_count == 0 || turn->view->proposed.at_us == 0)
        return;
    int64_t again_us = turn->view->proposed.at_us + pace_proposal_us(turn);
    if (turn->now_us >= again_us)
        return;
    plan->command_count = 0;
    if (again_us < plan->wake_at_us)
        plan->wake_at_us = again_us;
}
