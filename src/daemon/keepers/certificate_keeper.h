/*
 * certificate_keeper.h - loads a renewed TLS certificate of this node, without a restart, and warns before the present
 * one ends. A member without a valid certificate gets no new connection. If all certificates end, so does the majority.
 */
#ifndef RAFTMGR_DAEMON_CERTIFICATE_KEEPER_H
#define RAFTMGR_DAEMON_CERTIFICATE_KEEPER_H

#include "member/manager.h"
#include "net/net.h"

/* The owner fills in the first two fields. What they point to is borrowed. */
struct certificate_keeper {
    struct net_config config;
    struct manager *manager;
    int64_t loaded_at_us; /* 0: load the files in the next turn */
    struct ends ends;
    char problem[TEXT_SIZE];
};

/* Call after every turn of the manager: loads the files once an hour. Does nothing in a cluster with a secret. */
void certificate_keeper_turn(struct certificate_keeper *keeper, struct net *net, int64_t now_us);

#endif
