/* logical_standby.h - questions about a standby's copies of logical slots. */
#ifndef RAFTMGR_CORE_NODE_FACTS_LOGICAL_STANDBY_H
#define RAFTMGR_CORE_NODE_FACTS_LOGICAL_STANDBY_H

#include "core/node/state/view.h"

/* Returns the slots of the running primary if that is another node, and otherwise NULL. */
const struct wal_report *logical_find_primary(const struct cluster *cluster, const struct node_view *view);
/* Returns whether this standby has the copy of a dropped slot, which only that process can remove. */
bool logical_has_dropped_copy(const struct cluster *cluster, const struct node_view *view);
/* Returns whether this node is a standby without a delay, in a cluster with a primary. No other node copies slots. */
bool logical_can_copy(const struct cluster *cluster, const struct node_view *view);
/* Returns whether it would also stream from the primary after a start, and so keep its failover slots as copies. */
bool logical_marks_copies(const struct cluster *cluster, const struct node_view *view);
/* Returns whether raftmgr decides about the copying on this standby. Without a delay, it then needs feedback too. */
bool logical_keeps_copies(const struct cluster *cluster, const struct node_view *view);
/* Returns whether the process that copies slots should run on this standby. */
bool logical_copies(const struct cluster *cluster, const struct node_view *view);
/* Returns whether nothing advances this slot of a standby, and it has a successor or was given up. */
bool logical_is_obsolete(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot);
/* Returns whether this standby has a failover slot that the primary lacks, although nobody is known to have dropped it.
 */
bool logical_is_stranded(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot);
/* Returns whether this standby's own slot has the name of a failover slot. PostgreSQL then copies no further slot. */
bool logical_blocks_copies(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot);
/* In a cluster that follows, nothing advances the copies that begin up to the returned position. 0: there are none. */
struct lsn logical_abandoned_to(const struct cluster *cluster, const struct node_view *view);
/* Returns a digest of the work that the copying process has left to do, or 0 if there is none. */
uint64_t logical_find_lag(const struct cluster *cluster, const struct node_view *view);
/* Returns whether this slot of the primary has a consumer, but no dependable copy here. The slot may be NULL. */
bool logical_is_missing(const struct node_view *view, const struct reported_slot *slot);
/* Returns the copy of this slot of the primary if its consumer has confirmed more, and otherwise NULL. */
const struct slot_status *logical_find_behind(const struct node_view *view, const struct reported_slot *slot);
/* These return whether copies have been missing, or a lagging one has stood still, for longer than copying takes. */
bool logical_is_overdue(const struct node_view *view);
bool logical_has_stalled(const struct node_view *view);

#endif
