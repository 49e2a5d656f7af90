/*
 * dead_tablespace.h - whether a failover would help a primary whose tablespace does not answer.
 *
 * The primary reports such a tablespace as a failing disk once a client waits for it. The leader then assumes that any
 * standby is better off, so the primary first makes sure that the storage does not hang on all nodes.
 */
#ifndef RAFTMGR_CORE_NODE_FACTS_DEAD_TABLESPACE_H
#define RAFTMGR_CORE_NODE_FACTS_DEAD_TABLESPACE_H

#include "core/node/state/view.h"

/* Returns whether a standby that may be elected is known to reach all of its own tablespaces. */
bool dead_tablespace_is_local(const struct node_view *view, const struct cluster *cluster);

#endif
