/* permission.h - whether this node has a valid lease and an armed guard. */
#ifndef RAFTMGR_CORE_NODE_FACTS_PERMISSION_H
#define RAFTMGR_CORE_NODE_FACTS_PERMISSION_H

#include "core/node/state/plan.h"
#include "core/node/state/turn.h"

/* Returns whether a majority has granted a lease under the current token. A pause is a lease without end. */
bool node_lease_valid(const struct node_turn *turn);
/* Returns whether the guard runs, and has a deadline that has not passed. In a pause it must stand by instead. */
bool node_guard_armed(const struct node_turn *turn);
/* How long after the guard's deadline the running primary may live on, silent; 0: it has no fence module. */
int64_t node_module_grace_us(const struct node_view *view);
/* The module keeps its clients waiting now. */
bool node_module_is_closed(const struct node_turn *turn);
/* The guard's time to stop the server has come, its fast shutdown included. */
bool node_guard_is_due(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* The daemon waits for its disk, and makes no new plan. May it still renew the lease and move the deadline? */
bool node_keeps_lease(const struct cluster *cluster, const struct node_view *view, const struct node_plan *plan,
                      int64_t now_us);
/* This writable server has neither a valid lease nor a guard that knows when the lease ends. */
bool node_lease_missed(const struct node_turn *turn);
/* This node is the primary of a cluster at rest, with a lease and an armed guard. */
bool leave_holds_lease(const struct node_view *view, const struct cluster *cluster, int64_t now_us);

#endif
