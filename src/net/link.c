/* link.c - the connections of proxies, for both sides. See net_link.h. */
#include "net/private.h"
#include "net/tls_proxy.h"

#define UNSENT_BYTES_MAX (4 * NET_LINK_BYTES_MAX)

static void link_take_frame(struct conn *conn, const uint8_t *bytes, size_t length)
{
    struct net_link *link = conn->owner;

    conn_deadline(conn, link->silence_ms);
    link->message(link, bytes, length);
}

static void link_down(struct conn *conn)
{
    struct net_link *link = conn->owner;

    if (!link)
        return;
    link->conn = NULL;
    link->ended(link, &conn->why, conn->host_answered && conn->why.code != ERR_TIMEOUT);
}

static const struct conn_ops link_ops = {
    .frame_bytes_max = NET_LINK_BYTES_MAX,
    .frame = link_take_frame,
    .down = link_down,
};

static void link_up(struct conn *conn)
{
    const struct net_link *link = conn->owner;

    conn_deadline(conn, link->silence_ms);
}

void link_accepted(struct conn *conn, struct net_link *link)
{
    link->conn = conn;
    conn->owner = link;
    conn->ops = &link_ops;
    conn_set_up(conn);
    link_up(conn);
}

void net_welcome_proxies(struct net *net, net_welcome_fn *welcome, void *ctx)
{
    net->welcome = welcome;
    net->welcome_ctx = ctx;
}

bool net_list_authorities(const struct net *net, struct key *ret_digests, uint32_t max, uint32_t *ret_count)
{
    struct authority_list list = { .digests = ret_digests, .max = max };

    *ret_count = 0;
    if (net->tls.by_secret)
        return true;
    tls_proxy_add_own_authority(net->tls.acceptor, &list);
    const uint32_t own = list.count;
    tls_proxy_add_all_authorities(net->tls.acceptor, &list);
    const bool whole = !list.overflows;
    /* Only then, because an invitation should not change with the connections. */
    if (!whole) {
        list.count = own;
        list.overflows = false;
        for (const struct conn *conn = net->conns; conn; conn = conn->next)
            if (conn->phase == CONN_UP && conn->kind == NET_PEER)
                tls_proxy_add_peer_authority(conn->ssl, &list);
        tls_proxy_add_all_authorities(net->tls.acceptor, &list);
    }
    *ret_count = list.count;
    return whole;
}

void net_link_dial(struct net *net, struct net_link *link, const char *address)
{
    link->conn = dial(net, NET_PROXY, 0, address, &link_ops, link_up, link);
}

void net_link_send(struct net_link *link, const uint8_t *bytes, size_t length)
{
    if (conn_is_up(link->conn) && conn_unsent(link->conn) > UNSENT_BYTES_MAX)
        conn_close(link->conn, ERR_TIMEOUT, "the other side does not read");
    if (conn_is_up(link->conn))
        conn_send_frame(link->conn, bytes, length);
}

void net_link_close(struct net_link *link)
{
    if (!link->conn)
        return;
    link->conn->owner = NULL;
    conn_close(link->conn, ERR_CANCELED, "the link is not needed");
    link->conn = NULL;
}
