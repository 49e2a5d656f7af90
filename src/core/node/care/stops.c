/* stops.c - stops the server because its host or an operator wants that. A stop that a role has planned goes first. */
#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/keeping.h"
#include "core/node/facts/permission.h"
#include "core/node/steps/steps.h"

#define HOST_STOP_FAST_US INT64_C(20000000) /* limit for a fast shutdown: systemd kills everything after 90 s */
#define RESTART_FAST_US INT64_C(20000000)   /* the same, for a restart that was ordered */
#define FAILOVER_FAST_US INT64_C(10000000)  /* and while a failover waits: a restartpoint saves a longer replay */

void node_stop_with_host(struct node_turn *turn)
{
    enum act_kind planned = turn->plan->action.kind;

    if (planned == ACT_KILL || planned == ACT_STOP || turn->view->has_readers)
        return;
    turn->plan->forget_directory = false;
    turn->plan->action.kind = ACT_NONE;
    if (node_pg_runs(&turn->view->pg))
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = HOST_STOP_FAST_US;
    turn->plan->action.planned = true;
    node_because(turn, WHY_HOST_STOPS, NULL);
}

void node_restart_by_order(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct node_plan *plan = turn->plan;
    bool settled = cluster_is_at_rest(turn->cluster);
    bool primary = view->pg.state == PG_PRIMARY;

    if (view->restart == RESTART_CHECKPOINT && turn->now_us >= view->restart_until_us)
        return;
    if (!settled || node_is_last_copy(turn, GIVE_UP_SERVER) || plan->action.kind == ACT_KILL ||
        plan->action.kind == ACT_STOP || (!primary && view->pg.state != PG_STANDBY))
        return;
    /* Commits may wait for other settings. But a checkpoint may take minutes, and a delayed standby may need a receiver
     * for ever. */
    bool busy = plan->action.kind != ACT_NONE && plan->action.kind != ACT_SLOTS &&
                plan->action.kind != ACT_CHECKPOINT && plan->action.kind != ACT_RECEIVE;
    bool fails = view->failed_at_us != 0 && view->failed_kind == plan->action.kind;
    if (view->restart == RESTART_CHECKPOINT && ((busy && !fails) || plan->trouble != TROUBLE_NONE || view->has_readers))
        return;
    if (primary && view->restart == RESTART_CHECKPOINT) {
        (void)node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, NULL);
    } else {
        plan->forget_directory = false;
        /* A server that shuts down refuses queries. */
        if (plan->trouble != TROUBLE_HUNG)
            plan->trouble = TROUBLE_NONE;
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = RESTART_FAST_US;
        plan->action.rest_archiver = true;
        plan->action.spares_short = !view->service.report.repairs; /* clients wait for a repair */
        plan->action.ends_idle = primary && !view->holds_clients;  /* for a checkpoint after that wait */
    }
    plan->action.planned = plan->action.clients_wait = true;
    if (view->listening.last == LISTENING_NOT)
        node_because(turn, WHY_NOT_LISTENING, NULL);
    else
        node_because(turn, view->service.restarted ? WHY_NO_SESSIONS : WHY_SERVER_RESTARTS, NULL);
}

void node_hasten_smart_stop(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    enum act_kind planned = turn->plan->action.kind;
    /* A rewind starts and stops the server itself. */
    bool own = planned == ACT_KILL || planned == ACT_STOP || node_acts(view, ACT_KILL) || node_acts(view, ACT_REWIND) ||
               (node_acts(view, ACT_STOP) && view->acting_why != WHY_STOPPED_BY_HAND);

    if (!view->pg.stopping || own)
        return;
    turn->plan->forget_directory = false;
    struct pg_action *stop = node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL);
    stop->planned = stop->clients_wait = node_is_awaited(turn);
    stop->stop_fast_us = stop->planned ? FAILOVER_FAST_US : STOP_TIMEOUT_US;
    bool by_guard = view->guard_due_us != 0 || node_guard_is_due(view, turn->cluster, turn->now_us);
    node_because(turn, by_guard ? WHY_PRIMARY_NO_LEASE : WHY_STOPPED_BY_HAND, NULL);
}
