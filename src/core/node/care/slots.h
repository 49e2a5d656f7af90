/*
 * slots.h - what a member does about the replication slots of its server (G7.10, G8).
 *
 * raftmgrd moves each slot that no client of this server moves: those of nodes that stream elsewhere, a standby's
 * copies of other programs' slots, and the one for WAL that is not archived. Such a slot holds no xmin, and no more WAL
 * than the limit (wal_limit.h).
 */
#ifndef RAFTMGR_CORE_NODE_CARE_SLOTS_H
#define RAFTMGR_CORE_NODE_CARE_SLOTS_H

#include "core/node/state/turn.h"

/* Returns whether the plan should not wait for the next regular turn of the slots. */
bool slots_plan(const struct cluster *cluster, const struct node_view *view, int64_t now_us, struct slot_plan *ret);
/* Carrying it out lets go of a segment. A busy server gets its turns sooner then, and holds less WAL in vain. */
bool slots_plan_frees_wal(const struct wal_status *wal, const struct slot_plan *plan);
/* Whether the regular pass can wait: on a server at rest, it would only move slots past the test commits. */
bool slots_may_rest(const struct cluster *cluster, const struct node_view *view, const struct slot_plan *plan);
/* Keeps the replication slots in line with the members. True when this needs an action. */
bool node_keep_slots(struct node_turn *turn, enum why why);

#endif
