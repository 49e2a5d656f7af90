/* rejoin.h - the repairs among which standby.c chooses. */
#ifndef RAFTMGR_CORE_NODE_ROLES_REJOIN_H
#define RAFTMGR_CORE_NODE_ROLES_REJOIN_H

#include "core/node/state/turn.h"

/* The server is down, and its data directory is missing or incomplete. */
void standby_rejoin_absent(struct node_turn *turn);
/* Stops, rewinds or clones a standby whose WAL has left the primary's history, as far as `rejoin` allows that. */
void standby_rejoin_diverged(struct node_turn *turn);
/*
 * Repairs a server that ends in recovery at each start. False: no repair is due or left, and the server is started
 * again.
 */
bool standby_repair_recovery(struct node_turn *turn);
/*
 * The primary has removed WAL that this standby needs, so only a clone helps. True when that is planned. If `rejoin`
 * does not allow it, the server goes on and serves old data.
 */
bool standby_replace_data(struct node_turn *turn);

#endif
