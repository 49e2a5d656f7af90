/* high_water.h - questions about this node's WAL and its mark. state/high_water.h explains the mark. */
#ifndef RAFTMGR_CORE_NODE_FACTS_HIGH_WATER_H
#define RAFTMGR_CORE_NODE_FACTS_HIGH_WATER_H

#include "core/node/state/view.h"

/* The mark of the present data directory; all zero if it has none. */
struct high_water high_water_of(const struct node_view *view);
/* What this daemon has found out about the WAL of the present data directory. */
struct wal_memory high_water_recall(const struct node_view *view);
/* The WAL on disk contradicts the record of the mark, or continues it with WAL that the primary has not written. */
bool high_water_differs(const struct node_view *view);
/* The record that the WAL must contain. The mark of an earlier release has only a position. */
struct wal_record high_water_record(const struct node_view *view);
/* The newest status describes the data with the present identity, because nothing is replacing that data. */
bool high_water_may_observe(const struct node_view *view, const struct cluster *cluster);
/* The node has a blind spot that only another node can excuse. It does not count in an election. */
bool continuity_is_suspect(const struct node_view *view);
/* What the node reports about its WAL. */
struct wal_check high_water_check(const struct node_view *view);

#endif
