/* comparison.h - questions about the comparison of WAL. state/comparison.h explains it. */
#ifndef RAFTMGR_CORE_NODE_FACTS_COMPARISON_H
#define RAFTMGR_CORE_NODE_FACTS_COMPARISON_H

#include "core/node/state/view.h"

/* Returns whether this node's WAL is known to differ from what it had, or from the primary's. */
bool comparison_found_difference(const struct node_view *view);
/* Returns whether this node's pg_wal can be compared now. */
bool comparison_is_possible(const struct node_view *view, const struct cluster *cluster);
/* Returns the record that this node should name. Its checksum is 0 if it has to be read, and its end if there is none.
 */
struct wal_record comparison_choose_last(const struct node_view *view, const struct cluster *cluster);
/* Fills in the record and the answers that this node reports. */
void comparison_report(const struct node_view *view, const struct cluster *cluster, struct comparison_report *ret);
/* The running standby has replayed WAL from a stream while this daemon watched. */
bool node_has_streamed(const struct node_view *view);
/* What another member says about this node's last record. */
enum wal_match comparison_ask(const struct node_view *view, const struct report *other);
/* This node or the member with this index has found that their WAL differs. */
bool comparison_disagrees(const struct node_view *view, uint32_t index);
/* The running standby may not start again, because a WAL receiver may have overwritten what it has replayed. */
bool comparison_is_fragile(const struct node_view *view);
/* Returns whether the standby's replayed WAL should be saved now, or the copy be put back or removed. */
enum saving comparison_plan_saving(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* Returns whether a start of the standby has to wait for the running task. */
bool comparison_holds_start(const struct node_view *view);

#endif
