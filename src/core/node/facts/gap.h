/*
 * gap.h - fills a gap in the WAL archive from whichever member has the missing segments (G8.5).
 *
 * A new primary reports the segments that neither it nor the archive has. A member that has some of them reports that,
 * and keeps them meanwhile. The primary fetches them into its own pg_wal, from where they go to its archiver.
 */
#ifndef RAFTMGR_CORE_NODE_FACTS_GAP_H
#define RAFTMGR_CORE_NODE_FACTS_GAP_H

#include "core/node/state/view.h"

/* The primary's report, if the primary is another node. */
const struct report *gap_other_primary(const struct node_view *view);
/* Returns whether this report of a primary shows the gap, if there is one. */
bool gap_is_reported(const struct report *primary);
/* Returns the gap that the primary reports, or else the last one that this node has heard of. */
struct wal_range gap_find(const struct node_view *view);
/* The part of the gap that a search covers now. It grows while a server that has just started replays its WAL. */
struct wal_range gap_find_searchable(const struct node_view *view);
/* Returns whether pg_wal has been searched for that part. */
bool gap_is_searched(const struct node_view *view);
/* Extends *held by this file of pg_wal, if it is a complete segment of the gap. */
void gap_count_segment(const struct node_view *view, const char *name, struct wal_range *held);
/* Returns whether this running server may have WAL that neither the archive nor the primary has. */
bool gap_keeps_wal(const struct node_view *view);
/*
 * Such a server removes no WAL at all. Returns the archived segments after the gap that exceed the limit for slots, and
 * that raftmgrd therefore removes in its place.
 */
struct wal_range gap_find_surplus(const struct node_view *view);
/* Returns whether the member with this report has segments of the gap. */
bool gap_is_held_by(const struct node_view *view, const struct report *report);
/* Returns a member that reports segments of the gap, or NULL. */
const struct member *gap_find_holder(const struct cluster *cluster, const struct node_view *view);

#endif
