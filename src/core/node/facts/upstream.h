/* upstream.h - from which server a standby receives WAL, or is cloned. */
#ifndef RAFTMGR_CORE_NODE_FACTS_UPSTREAM_H
#define RAFTMGR_CORE_NODE_FACTS_UPSTREAM_H

#include "core/node/state/turn.h"

/* Returns the standby from which this one should stream, or NULL for the primary. */
const struct member *upstream_find_standby(const struct node_turn *turn);
/* Returns whether it should stream from the primary for longer than it takes to remove the copy of a dropped slot. */
bool upstream_stays_primary(const struct node_turn *turn);
/*
 * A standby at this node's location that a clone can copy, so that the data does not travel between sites. NULL: the
 * clone copies the primary. It does so after a failed clone too, since the standby may have been the cause.
 */
const struct member *node_find_near_source(const struct node_turn *turn, const struct member *primary);

#endif
