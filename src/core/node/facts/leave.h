/* leave.h - questions about the long lease. state/leave.h explains it. */
#ifndef RAFTMGR_CORE_NODE_FACTS_LEAVE_H
#define RAFTMGR_CORE_NODE_FACTS_LEAVE_H

#include "core/node/state/view.h"

/* Returns whether the primary serves under a lease. Otherwise a long lease would only delay the failover. */
bool leave_is_worth_it(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* The daemon has its long lease, needs none, or cannot get one. */
bool leave_is_over(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* The length of the lease as reports name it. The leader must not take a daemon that ends for one with a short lease.
 */
int64_t leave_reported_length_us(const struct node_view *view);

#endif
