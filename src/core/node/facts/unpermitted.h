/* unpermitted.h - whether the server is or was a primary without an election. */
#ifndef RAFTMGR_CORE_NODE_FACTS_UNPERMITTED_H
#define RAFTMGR_CORE_NODE_FACTS_UNPERMITTED_H

#include "core/node/state/turn.h"

/*
 * The server is a primary on a timeline that the log did not give to this node. It may write WAL that no other node
 * ever receives.
 */
bool unpermitted_primary(const struct node_turn *turn);
/* The server is or was a primary, although the cluster has not elected it. */
bool follower_was_promoted(const struct node_turn *turn);

#endif
