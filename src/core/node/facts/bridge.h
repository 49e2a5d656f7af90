/* bridge.h - where a new timeline must begin to get a bridge for pg_receivewal. */
#ifndef RAFTMGR_CORE_NODE_FACTS_BRIDGE_H
#define RAFTMGR_CORE_NODE_FACTS_BRIDGE_H

#include "core/node/state/view.h"

/*
 * Returns the position below which the new timeline must begin to get a bridge. pg_receivewal may have followed a lost
 * winner whose WAL forks off in an earlier segment. A bridge with that number would let it go on without the segments
 * between. Without one it fails, and status names the repair. The elected position cannot decide this, because the
 * promotion may replay more WAL, such as a tail.
 */
struct lsn elected_find_bridge_limit(const struct node_view *view, const struct cluster *cluster);

#endif
