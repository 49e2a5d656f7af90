/* listening.h - questions about a server that no client reaches. */
#ifndef RAFTMGR_CORE_NODE_FACTS_LISTENING_H
#define RAFTMGR_CORE_NODE_FACTS_LISTENING_H

#include "core/node/state/view.h"

/* Returns whether this primary's host cannot connect to its own server, while that standby's host can. */
bool listening_fails_alone(const struct node_view *view, const struct report *standby);
/*
 * Returns whether the failed connections of this member point to a fault of this host. While a standby streams, they do
 * so only if its own port is open. Otherwise the same firewall rule may have reached both hosts. A host that cannot
 * even connect to itself cannot test that port, so the standby's own logins count then.
 */
bool listening_shuts_out(const struct node_view *view, uint32_t index);
/* Returns how many members cannot open a new connection to this primary's server; 0 if any other one can, or if
 * no standby is among them, because a witness needs no access. */
uint32_t listening_count_shut_out(const struct node_view *view);
/* Why no client reaches the running server: LISTENING_UNKNOWN if nothing is known against it. */
enum listening listening_fault(const struct listening_memory *memory);
/* The fault has lasted, and a restart may help; or none will. */
bool listening_needs_restart(const struct listening_memory *memory, const struct cluster *cluster, int64_t now_us);
bool listening_is_beyond_help(const struct listening_memory *memory, const struct cluster *cluster, int64_t now_us);

#endif
