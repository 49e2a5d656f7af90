/*
 * peer.c - keeps one outgoing connection to each peer, and sends and receives messages. See net.h.
 *
 * A firewall that loses its state drops the packets of open connections without a sign, and lets new ones pass. TCP
 * gives up later than a lease ends. So a second connection is dialled as soon as the first one stalls. It replaces the
 * first only when it is up: a network that is merely slow loses nothing by the attempt.
 */
#include "base/memory.h"
#include "net/address.h"
#include "net/private.h"
#include "net/seek.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>

#define RETRY_MIN_MS 100
#define RETRY_MAX_MS 1000
#define STABLE_MS 1000 /* a connection that was up for this long resets the retry delay */
#define STALL_MS 220   /* beyond some round trips: TCP may delay an acknowledgement for 200 ms */
#define STALL_ROUND_TRIPS 3

struct peer {
    struct net *net;
    struct peer *next;
    uint64_t raft_id;
    char address[NET_ADDRESS_MAX];
    struct conn *conn;        /* NULL: waiting for the timer */
    struct conn *spare;       /* is being dialled, because conn stalls; NULL: none */
    uint64_t owed_since;      /* uv_now() of a message after which the peer's host has acknowledged nothing */
    struct net_packets ended; /* of the connections that it no longer has */
    struct seek seek;
    uv_timer_t timer;
    unsigned retry_ms;
    uint64_t up_at; /* uv_now(); 0: it is not up */
    bool told_up;
    char told_reason[ERR_TEXT_MAX];
};

static void peer_dial(struct peer *peer);

static struct peer *peer_find(const struct net *net, uint64_t raft_id)
{
    struct peer *peer = net->peers;

    while (peer && peer->raft_id != raft_id)
        peer = peer->next;
    return peer;
}

static void peer_add_packets(struct net_packets *sum, struct conn *conn)
{
    if (!conn)
        return;
    if (conn->watch)
        counts_read(conn->watch->fd, &conn->packets);
    sum->delivered += conn->packets.delivered;
    sum->resent += conn->packets.resent;
}

static void peer_retry(uv_timer_t *timer)
{
    peer_dial(timer->data);
}

static void peer_tell_number(const struct peer *peer, const struct conn *conn)
{
    const struct net_callbacks *callbacks = &conn->net->callbacks;
    struct sockaddr_storage socket;
    socklen_t length = sizeof socket;
    char number[NET_ADDRESS_MAX];

    if (!callbacks->peer_reached || getpeername(conn->watch->fd, (struct sockaddr *)&socket, &length) < 0)
        return;
    address_text((struct sockaddr *)&socket, length, number, sizeof number);
    callbacks->peer_reached(callbacks->ctx, peer->address, number);
}

static void peer_up(struct conn *conn)
{
    struct peer *peer = conn->owner;
    const struct net_callbacks *callbacks = &conn->net->callbacks;

    if (!peer)
        return;
    if (conn == peer->spare) {
        /* The Raft stream has the same way. An idle one would show that only in the next election. */
        conn_close_to(conn->net, peer->raft_id, conn);
        conn->follows_stall = true;
        peer_add_packets(&peer->ended, peer->conn);
        peer->conn->owner = NULL;
        peer->conn = conn;
        peer->spare = NULL;
    }
    seek_end(&peer->seek);
    peer->up_at = uv_now(conn->net->loop);
    peer->told_up = true;
    peer->told_reason[0] = '\0';
    peer_tell_number(peer, conn);
    callbacks->peer_state(callbacks->ctx, peer->raft_id, true, "");
}

static void peer_down(struct conn *conn)
{
    struct peer *peer = conn->owner;
    const struct net_callbacks *callbacks = &conn->net->callbacks;
    uint64_t now = uv_now(conn->net->loop);

    if (!peer)
        return;
    peer_add_packets(&peer->ended, conn);
    struct conn *other = conn == peer->spare ? peer->conn : peer->spare;
    peer->conn = other;
    peer->spare = NULL;
    peer->owed_since = now;
    if (other)
        return;
    if (peer->up_at && now - peer->up_at >= STABLE_MS)
        peer->retry_ms = RETRY_MIN_MS;
    peer->up_at = 0;
    (void)uv_timer_start(&peer->timer, peer_retry, peer->retry_ms, 0);
    peer->retry_ms = 2 * peer->retry_ms < RETRY_MAX_MS ? 2 * peer->retry_ms : RETRY_MAX_MS;
    seek_continue(&peer->seek, conn, peer->address);
    if (!peer->told_up && strcmp(peer->told_reason, conn->why.text) == 0)
        return;
    peer->told_up = false;
    (void)text_copy(peer->told_reason, sizeof peer->told_reason, conn->why.text);
    callbacks->peer_state(callbacks->ctx, peer->raft_id, false, peer->told_reason);
}

static void nothing_expected(struct conn *conn, const uint8_t *bytes, size_t length)
{
    (void)conn, (void)bytes, (void)length; /* The length is 0: a longer frame would have closed the connection. */
}

static const struct conn_ops outgoing_ops = { .frame_bytes_max = 0, .frame = nothing_expected, .down = peer_down };

static void peer_dial(struct peer *peer)
{
    peer->conn = dial(peer->net, NET_PEER, peer->raft_id, peer->address, &outgoing_ops, peer_up, peer);
}

/* Ends the outgoing connection. Its end makes the next attempt. */
static void peer_hang_up(struct peer *peer, enum err_code code, const char *reason)
{
    if (peer->spare) {
        peer_add_packets(&peer->ended, peer->spare);
        peer->spare->owner = NULL;
        conn_close(peer->spare, code, reason);
        peer->spare = NULL;
    }
    if (peer->conn)
        conn_close(peer->conn, code, reason);
}

void net_peer_set(struct net *net, uint64_t raft_id, const char *address)
{
    struct peer *peer = peer_find(net, raft_id);

    if (net->closing || (peer && strcmp(peer->address, address) == 0))
        return;
    if (!peer) {
        peer = memory_new(sizeof *peer);
        peer->net = net;
        peer->raft_id = raft_id;
        peer->next = net->peers;
        net->peers = peer;
        (void)uv_timer_init(net->loop, &peer->timer);
        peer->timer.data = peer;
        net_handle_opened(net);
    }
    (void)text_copy(peer->address, sizeof peer->address, address);
    seek_end(&peer->seek);
    peer->retry_ms = RETRY_MIN_MS;
    if (peer->conn)
        peer_hang_up(peer, ERR_STALE, "the address has changed");
    else
        (void)uv_timer_start(&peer->timer, peer_retry, 0, 0);
}

struct net_call net_peer_call(const struct net *net, uint64_t raft_id)
{
    const struct peer *peer = peer_find(net, raft_id);

    return peer ? (struct net_call){ .address = peer->address, .up = peer->told_up, .failure = peer->told_reason }
                : (struct net_call){ .address = "", .failure = "" };
}

struct net_packets net_peer_packets(struct net *net, uint64_t raft_id)
{
    const struct peer *peer = peer_find(net, raft_id);

    if (!peer)
        return (struct net_packets){ 0 };
    struct net_packets sum = peer->ended;
    peer_add_packets(&sum, peer->conn);
    peer_add_packets(&sum, peer->spare);
    return sum;
}

static void peer_free(uv_handle_t *handle)
{
    struct peer *peer = handle->data;
    struct net *net = peer->net;

    free(peer);
    net_handle_closed(net);
}

void net_peer_drop(struct net *net, uint64_t raft_id)
{
    struct peer **link = &net->peers;

    while (*link && (*link)->raft_id != raft_id)
        link = &(*link)->next;
    struct peer *peer = *link;
    if (!peer)
        return;
    *link = peer->next;
    conn_close_from(net, raft_id);
    seek_end(&peer->seek);
    if (peer->conn)
        peer->conn->owner = NULL;
    peer_hang_up(peer, ERR_CANCELED, "the node is not a member any more");
    uv_close((uv_handle_t *)&peer->timer, peer_free);
}

void peer_drop_all(struct net *net)
{
    while (net->peers)
        net_peer_drop(net, net->peers->raft_id);
}

void peer_redial_all(struct net *net)
{
    for (struct peer *peer = net->peers; peer; peer = peer->next) {
        peer->retry_ms = RETRY_MIN_MS;
        peer_hang_up(peer, ERR_STALE, "this node's identity has changed");
    }
}

/* Call before a message is sent. The kernel acknowledges, so a daemon that is only busy does not stall. */
static bool peer_stalls(struct peer *peer)
{
    uint64_t now = uv_now(peer->net->loop);
    struct tcp_info info;
    socklen_t length = sizeof info;
    int unacknowledged = 0;

    if (ioctl(peer->conn->watch->fd, TIOCOUTQ, &unacknowledged) < 0 || unacknowledged == 0 ||
        getsockopt(peer->conn->watch->fd, IPPROTO_TCP, TCP_INFO, &info, &length) < 0) {
        peer->owed_since = now;
        return false;
    }
    if (info.tcpi_last_ack_recv < now - peer->owed_since)
        peer->owed_since = now - info.tcpi_last_ack_recv;
    return now - peer->owed_since >= STALL_MS + STALL_ROUND_TRIPS * (uint64_t)info.tcpi_rtt / 1000;
}

void net_gather(struct net *net, uint64_t raft_id, const uint8_t *bytes, size_t length)
{
    struct peer *peer = peer_find(net, raft_id);

    assert(length <= NET_MESSAGE_BYTES_MAX);
    if (!peer || !conn_is_up(peer->conn))
        return;
    if (!peer->spare && !peer->conn->gathers && peer_stalls(peer))
        peer->spare = dial(net, NET_PEER, raft_id, peer->address, &outgoing_ops, peer_up, peer);
    if (conn_unsent(peer->conn) + length <= NET_QUEUE_BYTES_MAX)
        conn_gather_frame(peer->conn, bytes, length);
}

static void peer_send_gathered(const struct peer *peer)
{
    if (peer && conn_is_up(peer->conn))
        conn_send_gathered(peer->conn);
}

void net_send(struct net *net, uint64_t raft_id, const uint8_t *bytes, size_t length)
{
    net_gather(net, raft_id, bytes, length);
    peer_send_gathered(peer_find(net, raft_id));
}

void net_send_gathered(struct net *net)
{
    for (const struct peer *peer = net->peers; peer; peer = peer->next)
        peer_send_gathered(peer);
}

void net_receive_messages(struct net *net)
{
    struct conn *next;

    uv_update_time(net->loop);
    /* A connection that ends meanwhile leaves the list, and keeps its memory until the loop runs. */
    for (struct conn *conn = net->conns; conn; conn = next) {
        next = conn->next;
        if (conn->inbound && conn->kind == NET_PEER && conn_is_up(conn))
            conn_read_waiting(conn);
    }
}

static void peer_receive_message(struct conn *conn, const uint8_t *bytes, size_t length)
{
    const struct net_callbacks *callbacks = &conn->net->callbacks;

    callbacks->peer_message(callbacks->ctx, &conn->hello, bytes, length);
}

static const struct conn_ops incoming_ops = { .frame_bytes_max = NET_MESSAGE_BYTES_MAX, .frame = peer_receive_message };

void peer_accepted(struct conn *conn)
{
    conn_displace(conn);
    conn->ops = &incoming_ops;
    conn_set_up(conn);
    /* Its daemon has just started, and waits for answers: they take the outgoing connection. */
    struct peer *peer = peer_find(conn->net, conn->peer_id);
    if (peer && !peer->conn)
        (void)uv_timer_start(&peer->timer, peer_retry, 0, 0);
}
