/*
 * unguarded.h - a new daemon finds its server running as the primary, and no guard with a deadline (G1.6).
 *
 * Guard and daemon have died together. Until its HELLO is applied, the daemon gets no lease, and its host may be cut
 * off for good while the others promote a standby. Every lease of this host began before the daemon's start, so none is
 * left after lease_ttl. The server is stopped by then.
 *
 * The guard gets no deadline in advance: a later daemon would take that as proof of a recent lease (leader/alone.h).
 */
#ifndef RAFTMGR_CORE_NODE_UNGUARDED_H
#define RAFTMGR_CORE_NODE_UNGUARDED_H

#include "core/node/decide.h"

/*
 * Adds to the plan of node_decide(). `logged` is what this member's Raft log says, agreed or not. In a pause, also
 * one that is ending, the others wait for this node, and its server goes on (R17). started_us: the start of this
 * daemon.
 */
void unguarded_decide(const struct cluster *logged, const struct node_view *view, int64_t started_us, int64_t now_us,
                      struct node_plan *plan);

#endif
