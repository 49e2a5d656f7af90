/* keeping.h - whether this node's data is the last copy. */
#ifndef RAFTMGR_CORE_NODE_FACTS_KEEPING_H
#define RAFTMGR_CORE_NODE_FACTS_KEEPING_H

#include "core/assess/last_copy.h"
#include "core/node/state/turn.h"

/* Returns the evidence against giving this up. */
enum last_copy keeping_find(const struct node_turn *turn, enum give_up what);
/* Returns whether there is evidence against giving this up, which no operator has overruled by ordering a rebuild. */
bool node_is_last_copy(const struct node_turn *turn, enum give_up what);
/* Returns whether a comparison has refused a rewind from the present primary, and that still counts (G3.26). */
bool keeping_holds_rewind(const struct node_view *view, const struct cluster *cluster);
/* Returns the code with which the operator's open order gives up a loss, for data_loss_permits(). */
uint32_t keeping_accepted_loss(const struct node_turn *turn);
/* Returns whether the last clone has failed on a damaged page of its source, and that still counts. */
bool keeping_shuns_source(const struct node_view *view, const struct cluster *cluster);

#endif
