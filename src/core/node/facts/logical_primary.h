/* logical_primary.h - questions about the primary's logical slots. */
#ifndef RAFTMGR_CORE_NODE_FACTS_LOGICAL_PRIMARY_H
#define RAFTMGR_CORE_NODE_FACTS_LOGICAL_PRIMARY_H

#include "core/node/state/view.h"

/* Returns the member's connection to this server if it streams and replies, and otherwise NULL. */
const struct walsender_status *logical_find_stream(const struct cluster *cluster, const struct node_view *view,
                                                   const struct member *member);
/* Fills in the standbys that consumers wait for, if they differ from the synchronous standbys. */
void logical_conf_awaited(const struct cluster *cluster, const struct node_view *view, struct pg_conf *conf);
/* Returns the position to which this slot of the primary must move, so that the standbys can copy it; 0: none. */
struct lsn logical_find_confirmed(const struct cluster *cluster, const struct node_view *view,
                                  const struct slot_status *slot);
/* Returns whether this copy by pg_failover_slots has to go, so that its consumer fails instead of skipping commits. */
bool logical_would_mislead(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot);

#endif
