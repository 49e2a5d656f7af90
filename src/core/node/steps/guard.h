/* guard.h - the order for the guard, and the length of the lease. */
#ifndef RAFTMGR_CORE_NODE_STEPS_GUARD_H
#define RAFTMGR_CORE_NODE_STEPS_GUARD_H

#include "core/node/state/turn.h"

/* Arms the guard with the deadline of the lease. */
void node_guard_by_lease(struct node_turn *turn);
/* Asks for the short lease, where the module allows it. */
void node_module_shorten_lease(struct node_turn *turn);
/* Gives the guard the deadline of a valid lease, or lets it stand by in a pause. */
void node_arm_guard(struct node_turn *turn);
/* Names the reason while the guard is not armed yet. */
void node_await_guard(struct node_turn *turn);

#endif
