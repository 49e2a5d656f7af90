/* copy.h - the rewind and the clone. */
#ifndef RAFTMGR_CORE_NODE_STEPS_COPY_H
#define RAFTMGR_CORE_NODE_STEPS_COPY_H

#include "core/node/state/turn.h"

/*
 * pg_rewind would miss the difference, or a part of it. As a primary without permission, the server wrote WAL under
 * timeline numbers and positions that the cluster uses too.
 */
bool standby_fork_is_hidden(const struct node_turn *turn);
/* Plans a rewind or clone, or says what it waits for. Both give the directory a new identity. */
void node_rewind_or_clone(struct node_turn *turn, enum act_kind kind, enum why why);

#endif
