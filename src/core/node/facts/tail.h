/* tail.h - who sends the old primary's last WAL to the elected node. */
#ifndef RAFTMGR_CORE_NODE_FACTS_TAIL_H
#define RAFTMGR_CORE_NODE_FACTS_TAIL_H

#include "core/node/state/turn.h"

/* What the elected node asks the old primary for, once its own end of WAL is known. */
struct tail_wish node_find_tail(const struct node_turn *turn);
/* Returns the tail that this node, as the replaced primary, offers to the member with this report. */
struct tail_offer node_offer_tail(const struct cluster *cluster, const struct node_view *view, const struct report *to);

#endif
