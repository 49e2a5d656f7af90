/* successor.h - whether a failover would find a successor. */
#ifndef RAFTMGR_CORE_NODE_FACTS_SUCCESSOR_H
#define RAFTMGR_CORE_NODE_FACTS_SUCCESSOR_H

#include "core/node/state/view.h"

/* As far as this primary can tell, a failover would elect a standby without an operator. */
bool service_has_successor(const struct node_view *view, const struct cluster *cluster);

#endif
