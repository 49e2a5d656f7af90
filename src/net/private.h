/* private.h - struct net, and functions that the files of net/ share. */
#ifndef RAFTMGR_NET_PRIVATE_H
#define RAFTMGR_NET_PRIVATE_H

#include "net/conn.h"
#include "net/net_link.h"
#include "net/net_trust.h"

#define NET_ESTABLISH_MS 2000 /* connect, handshake and hello together, either side */
#define NET_UNPROVEN_MAX 64   /* inbound connections before their welcome; a new one replaces one of them */
#define NET_INBOUND_MAX 256   /* authenticated inbound connections. The owner limits those of proxies */

struct peer;
struct resolver;

struct net {
    uv_loop_t *loop;
    struct net_callbacks callbacks;
    struct tls tls;
    struct net_hello self;  /* kind unused */
    struct key_chain chain; /* of this node's key */
    char distrust[NET_REASON_MAX];
    struct watch *listener;
    uv_timer_t accept_pause; /* runs while file descriptors or memory are used up */
    char listen_address[NET_ADDRESS_MAX];
    struct conn *conns;
    struct peer *peers;
    struct resolver *resolver;
    unsigned handles; /* our handles that the loop still has */
    bool refused;     /* the newest handshake failed on the secret or the certificates */
    bool closing;
    net_welcome_fn *welcome; /* NULL: proxies are refused */
    void *welcome_ctx;
    void (*done)(void *ctx);
    void *done_ctx;
};

/* Count our uv handles: call the first when a handle is made, and the second in its close callback. */
void net_handle_opened(struct net *net);
void net_handle_closed(struct net *net);

/*
 * Opens a connection to a member (wanted_id 0: to any member at this address). When the acceptor has agreed, up is
 * called, and ops then receive frames or bytes. ops->down reports a failure. Never returns NULL.
 */
struct conn *dial(struct net *net, enum net_kind kind, uint64_t wanted_id, const char *address,
                  const struct conn_ops *ops, void (*up)(struct conn *conn), void *owner);

/* Starts listening at config->listen. ERR_CONFIG, ERR_SYSTEM. */
int accept_open(struct net *net, const char *listen, struct err *err);
void accept_close(struct net *net);

/* Sets the options of a connected socket. */
void socket_options(int fd);
/* The same for one whose reader may wait for a disk, and that is costly to begin again. */
void socket_options_patient(int fd);

/* Give an authenticated and admitted inbound connection its owner. */
void peer_accepted(struct conn *conn);
void request_accepted(struct conn *conn);
void stream_accepted(struct conn *conn);
void link_accepted(struct conn *conn, struct net_link *link);

/* Makes all outgoing peer connections again, because our hello has changed. */
void peer_redial_all(struct net *net);
void peer_drop_all(struct net *net);

#endif
