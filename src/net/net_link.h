/*
 * net_link.h - a lasting connection from a proxy to a member, with messages in both directions. See net.h.
 *
 * Only the member proves who it is. The proxy's hello names the cluster that it wants, as set by net_identify().
 */
#ifndef RAFTMGR_NET_NET_LINK_H
#define RAFTMGR_NET_NET_LINK_H

#include "net/net.h"

#define NET_LINK_BYTES_MAX 16384 /* one message */

struct conn;

/* The owner fills in the first four fields, and keeps the link at its address until it has ended or is closed. */
struct net_link {
    void *owner;
    unsigned silence_ms; /* the link ends if no message comes for so long */
    void (*message)(struct net_link *link, const uint8_t *bytes, size_t length);
    /* ERR_STALE: the member belongs to another cluster. answered: the other host has accepted or refused the link. */
    void (*ended)(struct net_link *link, const struct err *why, bool answered);
    struct conn *conn; /* NULL: it has ended */
};

/* Returns the link for this proxy, or NULL with the reason: ERR_STALE if it wants another cluster. */
typedef struct net_link *net_welcome_fn(void *ctx, const struct net_hello *hello, struct err *why);

/* From now on, this member accepts proxies. */
void net_welcome_proxies(struct net *net, net_welcome_fn *welcome, void *ctx);
/*
 * The digests by which a proxy knows the authorities that this member trusts. Returns false if there are more than max.
 * Those of its own certificate and of the members that it is connected to then come first.
 */
bool net_list_authorities(const struct net *net, struct key *ret_digests, uint32_t max, uint32_t *ret_count);

void net_link_dial(struct net *net, struct net_link *link, const char *address);
/* Does nothing unless the link is up. A link whose other side does not read is ended. */
void net_link_send(struct net_link *link, const uint8_t *bytes, size_t length);
/* Its callbacks are not called again. */
void net_link_close(struct net_link *link);

#endif
