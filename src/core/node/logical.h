/*
 * logical.h - what a member does for logical replication slots (proof.md, G12).
 *
 * PostgreSQL copies the slots to the standbys, or before version 17 the extension pg_failover_slots does. raftmgr
 * decides when the copying runs, and for which standbys the consumers wait.
 */
#ifndef RAFTMGR_CORE_NODE_LOGICAL_H
#define RAFTMGR_CORE_NODE_LOGICAL_H

#include "core/log/cluster.h"
#include "core/report.h"

#define NAMED_SLOTS 8 /* of a server with many slots, so many get their own problem of each kind (slot_tally.h) */

struct node_turn;
struct node_view;

struct logical_memory {
    /* On the primary. */
    uint64_t loaded_version; /* of the list of slots whose awaited standbys are in effect; 0: none */
    struct lsn loaded_end;   /* the end of WAL in a later status query; 0: there was none yet */
    int64_t streamed_at_us;  /* when an awaited standby was last seen to stream */
    struct token elected;    /* the last election of this node that this daemon has seen happen */
    /* On a standby. */
    struct lsn attached_at;   /* the primary's end of WAL when the running server began to stream; 0: it has not */
    uint64_t missing;         /* a digest of the slots that have a consumer but no copy here; 0: there are none */
    int64_t missing_since_us; /* when that digest last changed */
    uint64_t behind;          /* a digest of the lagging copy that has stood still longest; 0: none lags */
    int64_t behind_since_us;  /* when that digest last changed */
    uint64_t woken_for;       /* logical_find_lag() when the copying process was last woken */
};

/* --- logical_primary.c --- */

void logical_observe_primary(struct node_view *view, const struct cluster *cluster);
/* Proposes SLOTS if the primary's slots, or the standbys that their consumers should wait for, have changed. */
void logical_list_slots(struct node_turn *turn);
/* Fills in the standbys that consumers wait for, if they differ from the synchronous standbys. */
void logical_conf_awaited(const struct cluster *cluster, const struct node_view *view, struct pg_conf *conf);
/* Returns the position to which this slot of the primary must move, so that the standbys can copy it; 0: none. */
struct lsn logical_find_confirmed(const struct cluster *cluster, const struct node_view *view,
                                  const struct slot_status *slot);

/* --- logical_standby.c --- */

/* Returns the slots of the running primary if that is another node, and otherwise NULL. */
const struct wal_report *logical_find_primary(const struct cluster *cluster, const struct node_view *view);
/* Returns whether this node is a standby without a delay, in a cluster with a primary. No other node copies slots. */
bool logical_can_copy(const struct cluster *cluster, const struct node_view *view);
/* Returns whether it would also stream from the primary after a start, and so keep its failover slots as copies. */
bool logical_marks_copies(const struct cluster *cluster, const struct node_view *view);
void logical_observe_standby(struct node_view *view, const struct cluster *cluster);
/* Returns whether raftmgr decides about the copying on this standby. Without a delay, it then needs feedback too. */
bool logical_keeps_copies(const struct cluster *cluster, const struct node_view *view);
/* Returns whether the process that copies slots should run on this standby. */
bool logical_copies(const struct cluster *cluster, const struct node_view *view);
/* Returns whether this standby has the copy of a dropped slot, which only that process can remove. */
bool logical_has_dropped_copy(const struct cluster *cluster, const struct node_view *view);
/* Returns whether nothing advances this slot of a standby, and it has a successor or was given up. */
bool logical_is_obsolete(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot);
/* Returns whether this standby has a failover slot that the primary lacks, although nobody is known to have dropped it.
 */
bool logical_is_stranded(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot);
/* Orders which failover slots of the stopped server are to be copies when it starts as a standby. */
void logical_plan_start(const struct cluster *cluster, const struct node_view *view, struct slot_plan *plan);
/* Returns a digest of the work that the copying process has left to do, or 0 if there is none. */
uint64_t logical_find_lag(const struct cluster *cluster, const struct node_view *view);
/* Returns whether this slot of the primary has a consumer, but no dependable copy here. The slot may be NULL. */
bool logical_is_missing(const struct node_view *view, const struct reported_slot *slot);
/* Returns the copy of this slot of the primary if its consumer has confirmed more, and otherwise NULL. */
const struct slot_status *logical_find_behind(const struct node_view *view, const struct reported_slot *slot);
/* These return whether copies have been missing, or a lagging one has stood still, for longer than copying takes. */
bool logical_is_overdue(const struct node_view *view);
bool logical_has_stalled(const struct node_view *view);
/* Completes the report of any server with the facts that depend on the member's memory. */
void logical_report(const struct node_view *view, struct wal_report *report);

/* --- logical_problems.c --- */

void logical_list_problems(const struct cluster *cluster, const struct node_view *view, struct problems *problems);

#endif
