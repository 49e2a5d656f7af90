/*
 * decide.h - what a member does about its own PostgreSQL, lease and guard, from what is agreed and what is observed.
 *
 * Pure: state in, plan out, time as a number. node_decide() does only what the committed state allows. It checks named
 * conditions in a fixed order. Every plan has a `why`: logs, `rmctl status`, tests and the simulator show these
 * reasons.
 */
#ifndef RAFTMGR_CORE_NODE_DECIDE_H
#define RAFTMGR_CORE_NODE_DECIDE_H

#include "core/node/state/plan.h"

void node_decide(const struct cluster *cluster, const struct node_view *view, int64_t now_us, struct node_plan *plan);

#endif
