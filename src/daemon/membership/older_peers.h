/*
 * older_peers.h - keeps a cluster that was founded in format 0 apart from the daemons of that format (decision 0033).
 *
 * Such a daemon greets like a newer one, and skips commands that it cannot read. So the newer daemons greet in a way
 * that it refuses, and refuse its greeting. For Raft and for the leases this is a network partition.
 */
#ifndef RAFTMGR_DAEMON_OLDER_PEERS_H
#define RAFTMGR_DAEMON_OLDER_PEERS_H

#include "core/log/cluster.h"
#include "net/net.h"

/* Call with the state that the log on disk leads to, before the loop runs, and later with the applied one. */
void older_peers_note_state(struct net *net, const struct cluster *cluster);

/* A member of this cluster calls. False: its program is too old, and ret_reason tells it so. */
bool older_peers_admit(struct net *net, const struct net_hello *hello, char *ret_reason, size_t size);

#endif
