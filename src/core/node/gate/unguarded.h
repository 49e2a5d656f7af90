/*
 * unguarded.h - a new daemon finds its server running as the primary, and no guard with a deadline (G1.6).
 *
 * Guard and daemon have died together. Until its HELLO is applied, the daemon gets no lease, and its host may be cut
 * off for good while the others promote a standby. Every lease of this host began before the daemon's start, so none is
 * left after lease_ttl. The server is stopped by then.
 *
 * The guard gets no deadline in advance: a later daemon would take that as proof of a recent lease (leader/alone.h).
 */
#ifndef RAFTMGR_CORE_NODE_GATE_UNGUARDED_H
#define RAFTMGR_CORE_NODE_GATE_UNGUARDED_H

#include "core/node/state/plan.h"

/*
 * Adds to the plan of node_decide(). `logged` is what this member's Raft log says, agreed or not. In a pause, also
 * one that is ending, the others wait for this node, and its server goes on (R17). The log does not prove that: its
 * pause may never have been agreed, or may have ended. So the host must have the note too. started_us: the start of
 * this daemon.
 */
void unguarded_decide(const struct cluster *logged, const struct node_view *view, int64_t started_us, int64_t now_us,
                      struct node_plan *plan);
/*
 * The host has a note from the moment at which an agreed pause disarms its guard, until just before the guard is armed
 * again. The note outlives daemon and guard, but no boot. Returns whether it must be there for this plan.
 */
bool unguarded_wants_note(const struct node_view *view, const struct node_plan *plan);

#endif
