/* confirmed.h - whether the primary lacks confirmed WAL. state/confirmed.h explains that. */
#ifndef RAFTMGR_CORE_NODE_FACTS_CONFIRMED_H
#define RAFTMGR_CORE_NODE_FACTS_CONFIRMED_H

#include "core/node/state/turn.h"

/* Returns whether the end of this node's WAL was copied from another fenced node. */
bool confirmed_ends_with_copy(const struct node_view *view);
/*
 * The primary lacks the confirmed position. This test does not use the node's end of WAL, because a server that does
 * not start shows only its last checkpoint.
 */
bool confirmed_position_is_lost(const struct node_turn *turn, const struct report *primary);
/*
 * The primary lacks some of this node's WAL, although the elections had to preserve all of it. WAL of a promotion by
 * hand does not count, nor does a clone that is not consistent yet, nor WAL that was copied under a fence.
 */
bool confirmed_end_is_lost(const struct node_turn *turn, const struct report *primary);
/* Returns whether the node still has the data directory with this identity. */
bool confirmed_has_directory(const struct node_view *view, struct directory_id directory);
/* The node has found out that it must keep its present data directory. The log may not say so yet. */
bool confirmed_are_missed(const struct node_view *view);

#endif
