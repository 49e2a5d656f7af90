/* trail.h - when a node saves its mark of the trail. */
#ifndef RAFTMGR_CORE_NODE_FACTS_TRAIL_H
#define RAFTMGR_CORE_NODE_FACTS_TRAIL_H

#include "core/node/state/view.h"

/* The node has to save the end of the cluster's trail as its mark, before it acts on this state. */
bool node_moves_mark(const struct cluster *cluster, const struct node_view *view);

#endif
