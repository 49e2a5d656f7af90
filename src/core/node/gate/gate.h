/* gate.h - the last word on a complete plan. These functions add a kill, drop an action or delay it. */
#ifndef RAFTMGR_CORE_NODE_GATE_GATE_H
#define RAFTMGR_CORE_NODE_GATE_GATE_H

#include "core/node/state/plan.h"
#include "core/node/state/turn.h"

/* --- final_gate.c --- */
/*
 * Drops a promotion or a start as primary for which the role, the token, the lease or the guard is missing. Also drops
 * a stop, rewind or clone that would give up the last copy. No later step of a turn may plan one of these actions.
 */
void node_final_gate(struct node_turn *turn);

/* --- guard_order.c --- */
/*
 * Completes the plan's order for the guard after the lease renewal, since a single voter has granted the lease by then.
 * Returns whether the order has to be sent to the guard.
 */
bool node_order_guard(const struct cluster *cluster, const struct node_view *view, int64_t now_us,
                      struct node_plan *plan);
/* Then adds the grace for a server with the fence module. Returns whether the order has to be sent for that. */
bool node_order_grace(const struct node_view *view, struct node_plan *plan);

/* --- pace.c --- */
/* One action runs at a time. An urgent action cancels the running one, and any other action waits for it. */
void node_pace_action(struct node_turn *turn);
/* Takes the proposals out of the plan, if the last ones are too recent. */
void node_pace_proposals(struct node_turn *turn);

/* --- unguarded.c --- */
/* The guard is dead, and the next one does not run yet. The daemon itself carries out the guard's order. */
void node_in_place_of_guard(struct node_turn *turn);

#endif
