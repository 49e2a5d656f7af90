/* keep.h - the reasons against a rewind or a clone. */
#ifndef RAFTMGR_CORE_NODE_STEPS_KEEP_H
#define RAFTMGR_CORE_NODE_STEPS_KEEP_H

#include "core/node/state/turn.h"

/* Returns true, and says why, if the node must not begin this rewind or clone by itself. */
bool node_refuses_copy(struct node_turn *turn, enum act_kind kind);
/* Returns true, and says why, if the primary lacks commits that this node has. */
bool node_keeps_commits(struct node_turn *turn);
/* Returns true, and says why, if neither a rewind nor a clone may begin without an operator's order. */
bool node_keeps_data(struct node_turn *turn);

#endif
