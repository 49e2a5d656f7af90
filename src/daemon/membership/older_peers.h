/*
 * older_peers.h - keeps a cluster that was founded in format 0 apart from the daemons of that format (decision 0020).
 *
 * Such a daemon greets like a newer one, and skips commands that it cannot read. So the newer daemons greet in a way
 * that it refuses, and refuse its greeting. For Raft and for the leases this is a network partition.
 */
#ifndef RAFTMGR_DAEMON_OLDER_PEERS_H
#define RAFTMGR_DAEMON_OLDER_PEERS_H

#include "member/manager.h"
#include "net/net.h"

struct older_peers {
    struct older_peer {
        uint64_t raft_id;
        int64_t called_at_us; /* 0: the row is free */
    } callers[MEMBERS_MAX];
};

/* Call with the state that the log on disk leads to, before the loop runs. */
void older_peers_note_state(struct net *net, const struct cluster *cluster);

/* A member of this cluster calls. False: its program is too old, and ret_reason tells it so. */
bool older_peers_admit(struct older_peers *peers, struct net *net, const struct net_hello *hello, int64_t now_us,
                       char *ret_reason, size_t size);

/* Reports the members that have called lately with a program that is too old. */
void older_peers_turn(const struct older_peers *peers, struct net *net, struct manager *manager, int64_t now_us);

#endif
