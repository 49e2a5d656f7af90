/*
 * accept.c - the listening socket, and inbound connections until they have an owner.
 *
 * Connections from strangers cost little. At most NET_UNPROVEN_MAX wait for their welcome, each for NET_ESTABLISH_MS. A
 * new one replaces one of the address that has most of them, and first one that has sent nothing. So a flood displaces
 * its own connections, and a member has all its time for the handshake.
 */
#include "base/fixed_words.h"
#include "net/address.h"
#include "net/hello.h"
#include "net/private.h"
#include "net/proof.h"
#include "net/tls_proxy.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <unistd.h>

#define BACKLOG 1024
#define SILENT_WEIGHT 8 /* more than the connections that a member opens at once */
#define ACCEPTS_PER_TURN 16
#define ACCEPT_PAUSE_MS 100

static void accept_find_hosts(struct conn *conn)
{
    struct net_hello *hello = &conn->hello;
    struct sockaddr_storage from;
    socklen_t length = sizeof from;

    if (getpeername(conn->watch->fd, (struct sockaddr *)&from, &length) < 0 ||
        getnameinfo((struct sockaddr *)&from, length, hello->host, sizeof hello->host, NULL, 0, NI_NUMERICHOST) != 0)
        return;
    for (const struct conn *other = conn->net->conns; other; other = other->next)
        if (other->phase == CONN_UP && other->inbound && other->kind == NET_PEER && other->peer_id == hello->raft_id &&
            strcmp(other->hello.host, hello->host) != 0)
            (void)text_copy(hello->rival_host, sizeof hello->rival_host, other->hello.host);
}

/* Checks the hello. Returns a reason to refuse it, or NULL. */
static const char *accept_check_hello(struct conn *conn, uint64_t wanted_id, char *reason, size_t size)
{
    const struct net *net = conn->net;

    if (wanted_id && wanted_id != net->self.raft_id) {
        /* Only a member of this epoch learns where another member is. */
        const struct net_call wanted = net_peer_call(net, wanted_id);
        bool hint = wanted.up && conn->kind == NET_PEER && !conn->hello.doubt &&
                    conn->hello.cluster_id == net->self.cluster_id && conn->hello.epoch == net->self.epoch;
        (void)snprintf(reason, size, "this is raft member %" PRIu64 ", not %" PRIu64 "%s%s", net->self.raft_id,
                       wanted_id, hint ? SEEK_HINT : "", hint ? wanted.address : "");
        return reason;
    }
    reason[0] = '\0';
    accept_find_hosts(conn);
    if (net->callbacks.admit(net->callbacks.ctx, &conn->hello, reason, size))
        return NULL;
    return reason[0] ? reason : "refused";
}

static void accept_send_answer(struct conn *conn, enum hello_answer answer, const char *reason)
{
    AUTO(buf) frame = { .max = PROOF_BYTES_MAX + HELLO_BYTES_MAX };

    /* The chain names the cluster, which a stranger need not learn. */
    proof_append(conn, answer == HELLO_WELCOME || conn->hello.cluster_id == conn->net->self.cluster_id, &frame);
    hello_answer_encode(&frame, answer, reason);
    assert(!frame.failed);
    conn_send_frame(conn, frame.bytes, frame.length);
    if (answer != HELLO_WELCOME)
        conn_close_when_drained(conn);
}

static bool accept_expels(const struct net *net, const struct net_hello *hello)
{
    return net->callbacks.expels && net->callbacks.expels(net->callbacks.ctx, hello);
}

/* Judges the hello, and sends the answer. True: the connection is welcome. */
static bool accept_answer_hello(struct conn *conn, uint64_t wanted_id)
{
    struct net_hello *hello = &conn->hello;
    char reason[NET_REASON_MAX];
    char doubt[NET_REASON_MAX];
    bool believed =
        (hello->kind == NET_REQUEST || hello->raft_id != 0) && proof_holds(conn, hello->raft_id, doubt, sizeof doubt);

    if (hello->kind != NET_REQUEST && hello->raft_id == 0)
        (void)text_copy(doubt, sizeof doubt, "the caller names no member");
    hello->proof = &conn->proof;
    hello->doubt = believed ? NULL : doubt;
    const char *no = accept_check_hello(conn, wanted_id, reason, sizeof reason);
    bool expelled = no && conn->phase != CONN_DOWN && accept_expels(conn->net, hello);
    hello->doubt = NULL;
    if (conn->phase == CONN_DOWN)
        return false;
    if (no)
        accept_send_answer(conn, expelled ? HELLO_EXPELLED : HELLO_REFUSED, no);
    else if (!believed)
        accept_send_answer(conn, HELLO_DOUBTED, doubt);
    else
        accept_send_answer(conn, HELLO_WELCOME, "");
    return !no && believed && conn->phase != CONN_DOWN;
}

/* A proxy proves nothing, so it never reaches the checks of a member, and names none. */
static void accept_take_proxy(struct conn *conn)
{
    const struct net *net = conn->net;
    struct err why = { .code = ERR_REFUSED, .text = "this program does not serve proxies" };

    conn->peer_id = conn->hello.raft_id = 0;
    accept_find_hosts(conn);
    struct net_link *link = net->welcome ? net->welcome(net->welcome_ctx, &conn->hello, &why) : NULL;
    if (link)
        link_accepted(conn, link);
    accept_send_answer(conn,
                       link                    ? HELLO_WELCOME
                       : why.code == ERR_STALE ? HELLO_EXPELLED
                                               : HELLO_REFUSED,
                       link ? "" : why.text);
}

static void accept_read_hello(struct conn *conn, const uint8_t *bytes, size_t length)
{
    struct cursor from = cursor_of(bytes, length);
    uint64_t wanted_id = 0;
    struct err why;

    if (conn->close_when_drained)
        return;
    if (!proof_take(conn, &from)) {
        conn_close(conn, ERR_CONFIG, "the other side sent a damaged greeting");
        return;
    }
    if (hello_decode(&conn->hello, &wanted_id, bytes + from.at, length - from.at, &why)) {
        accept_send_answer(conn, HELLO_REFUSED, why.text);
        return;
    }
    conn->kind = conn->hello.kind;
    if (conn->kind == NET_PROXY) {
        accept_take_proxy(conn);
        return;
    }
    if (tls_is_anonymous(conn->ssl)) {
        conn_close(conn, ERR_REFUSED, "the other side has shown no certificate");
        return;
    }
    conn->peer_id = conn->hello.raft_id;
    if (!accept_answer_hello(conn, wanted_id))
        return;
    if (conn->kind == NET_RAFT || conn->kind == NET_RELAY)
        stream_accepted(conn);
    else if (conn->kind == NET_PEER)
        peer_accepted(conn);
    else
        request_accepted(conn);
}

static void accept_secured(struct conn *conn)
{
    (void)conn; /* The dialler speaks first. */
}

static const struct conn_ops establish_ops = {
    .frame_bytes_max = PROOF_BYTES_MAX + HELLO_BYTES_MAX,
    .secured = accept_secured,
    .frame = accept_read_hello,
};

/* An IPv4 address, or the first half of an IPv6 address: one host can use all addresses that begin alike. */
static uint64_t accept_source(const struct sockaddr_storage *from)
{
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)from)->sin6_addr;
    uint64_t source = 0;

    if (from->ss_family == AF_INET)
        return ((const struct sockaddr_in *)from)->sin_addr.s_addr;
    memcpy(&source, v6->s6_addr + (IN6_IS_ADDR_V4MAPPED(v6) ? sizeof source : 0), sizeof source);
    return source;
}

/* The connection that gives way. The list begins with the newest, so the oldest one loses among equals. */
static struct conn *accept_find_greediest(struct conn *const *waiting, unsigned count)
{
    struct conn *greediest = NULL;
    unsigned most = 0;

    for (unsigned i = 0; i < count; i++) {
        unsigned weight = BIO_number_read(SSL_get_rbio(waiting[i]->ssl)) == 0 ? SILENT_WEIGHT : 0;
        for (unsigned j = 0; j < count; j++)
            weight += waiting[j]->source == waiting[i]->source;
        if (weight >= most) {
            most = weight;
            greediest = waiting[i];
        }
    }
    return greediest;
}

/* Makes room for one more connection. False when too many members are connected. */
static bool accept_make_room(struct net *net)
{
    struct conn *waiting[NET_UNPROVEN_MAX];
    unsigned unproven = 0, proven = 0;

    for (struct conn *conn = net->conns; conn; conn = conn->next) {
        if (conn->inbound && conn->phase == CONN_UP)
            proven += conn->kind != NET_PROXY;
        else if (conn->inbound && unproven < NET_UNPROVEN_MAX)
            waiting[unproven++] = conn;
    }
    if (unproven == NET_UNPROVEN_MAX)
        conn_close(accept_find_greediest(waiting, unproven), ERR_REFUSED,
                   "too many connections from programs that are not members");
    return proven < NET_INBOUND_MAX;
}

static void accept_listen_again(uv_timer_t *timer)
{
    struct net *net = timer->data;

    watch_set(net->listener, UV_READABLE);
}

static void listener_ready(void *owner, int events)
{
    struct net *net = owner;

    (void)events; /* An error of the listening socket shows in accept4. */
    for (unsigned i = 0; i < ACCEPTS_PER_TURN; i++) {
        struct sockaddr_storage from = { 0 };
        socklen_t length = sizeof from;
        int fd = accept4(net->listener->fd, (struct sockaddr *)&from, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0 && (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED))
            return;
        if (fd < 0) {
            /* No descriptors or memory are left: without a pause the loop would spin. */
            watch_set(net->listener, 0);
            (void)uv_timer_start(&net->accept_pause, accept_listen_again, ACCEPT_PAUSE_MS, 0);
            return;
        }
        if (!accept_make_room(net)) {
            (void)close(fd);
            continue;
        }
        socket_options(fd);
        struct conn *conn = conn_new(net, &establish_ops, true);
        conn->source = accept_source(&from);
        conn_start(conn, fd, false);
        conn_deadline(conn, NET_ESTABLISH_MS);
    }
}

int accept_open(struct net *net, const char *listen, struct err *err)
{
    struct sockaddr_storage bound;
    socklen_t length = sizeof bound;
    int fd = address_listen(listen, BACKLOG, err);

    if (fd < 0)
        return fd;
    if (getsockname(fd, (struct sockaddr *)&bound, &length) == 0)
        address_text((struct sockaddr *)&bound, length, net->listen_address, sizeof net->listen_address);
    net->listener = watch_new(net, fd, listener_ready, net);
    if (!net->listener)
        return err_set(err, ERR_SYSTEM, "could not watch the socket that listens on '%s'", listen);
    (void)uv_timer_init(net->loop, &net->accept_pause);
    net->accept_pause.data = net;
    net_handle_opened(net);
    watch_set(net->listener, UV_READABLE);
    return 0;
}

static void pause_closed(uv_handle_t *handle)
{
    net_handle_closed(handle->data);
}

void accept_close(struct net *net)
{
    if (!net->listener)
        return;
    watch_close(net->listener);
    net->listener = NULL;
    uv_close((uv_handle_t *)&net->accept_pause, pause_closed);
}
