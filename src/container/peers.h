/* peers.h - what a node without a running raftmgrd asks the other nodes, and what it answers them. These calls block.
 */
#ifndef RAFTMGR_CONTAINER_PEERS_H
#define RAFTMGR_CONTAINER_PEERS_H

#include <pthread.h>
#include <stdatomic.h>

#include "container/handover.h"
#include "container/node.h"

#define PEERS_PORT 7654

/* Answers on raftmgrd's port, in a thread. */
struct greeter {
    bool runs;
    int socket;
    pthread_t thread;
    struct label line;
    struct path inbox; /* the file for a text that a caller hands over; "": none is expected */
    struct handover handover;
    atomic_bool was_misled; /* a caller has offered one with another secret */
};

int greeter_begin(struct greeter *greeter, int port, const char *word, int64_t node_id, struct err *err);
/* The port is free when this returns. Accepts zeroed storage. */
void greeter_release(struct greeter *greeter);

struct greeting peers_hear_greeting(const char *host, int port);
/* Returns the connection to a node that has said that it is new, or -1. */
int peers_call_new_node(const char *host);
bool peers_reach_member(const struct container_node *node);

enum peer_server {
    PEER_AWAY,
    PEER_UNPROVED, /* it is up, but the login has ended before the password, for example for lack of TLS */
    PEER_REFUSES,  /* it is up, but does not admit the nodes' role with this password file */
    PEER_STANDBY,  /* or the server of a founder, which is about to be restarted */
    PEER_PRIMARY,
};

/* *err has the reason for the first three. */
enum peer_server peers_ask_server(const struct container_node *node, const struct container_peer *peer,
                                  const char *passfile, struct err *err);

#endif
