/*
 * gap.h - fills a gap in the WAL archive from whichever member has the missing segments (G8.5).
 *
 * A new primary reports the segments that neither it nor the archive has. A member that has some of them reports that,
 * and keeps them meanwhile. The primary fetches them into its own pg_wal, from where they go to its archiver.
 */
#ifndef RAFTMGR_CORE_NODE_GAP_H
#define RAFTMGR_CORE_NODE_GAP_H

#include "core/node/decide.h"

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
/* Tells a start or a rewind which WAL it has to keep. Other actions are not changed. */
void gap_protect(const struct node_view *view, struct pg_action *action);

/* Returns a member that reports segments of the gap, or NULL. */
const struct member *gap_find_holder(const struct cluster *cluster, const struct node_view *view);
/* On the primary: adds the next segments to fetch to the plan. Returns false if there are none, or there is no room. */
bool gap_plan_fetch(const struct cluster *cluster, const struct node_view *view, int64_t now_us,
                    struct slot_plan *plan);

#endif
