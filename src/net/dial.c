/*
 * dial.c - makes outgoing connections: name lookup, socket, handshake, hello, and the acceptor's answer.
 *
 * All steps together take at most NET_ESTABLISH_MS. If a name has several addresses, they are tried one after the
 * other. Each address but the last gets at most TRY_MS.
 */
#include "base/memory.h"
#include "net/hello.h"
#include "net/private.h"
#include "net/proof.h"
#include "net/resolve.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#define TRY_MS 600
#define USER_TIMEOUT_MS 3000 /* the connection is dead when data stay unacknowledged for this long (tcp(7)) */
#define KEEPALIVE_IDLE_S 5
#define PATIENT_PROBES 30 /* one each second */

struct dial {
    struct address address;
    uint64_t wanted_id;
    struct resolved resolved;
    unsigned next; /* index of the next address in resolved */
    struct lookup *lookup;
    void (*up)(struct conn *conn);
};

void socket_options(int fd)
{
    const int on = 1;
    const int idle_s = KEEPALIVE_IDLE_S;
    const int each_s = 1;
    const int times = 3;
    const unsigned user_timeout_ms = USER_TIMEOUT_MS;

    /* If an option fails, the socket still works, but notices failures later. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &each_s, sizeof each_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &times, sizeof times);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_timeout_ms, sizeof user_timeout_ms);
}

void socket_options_patient(int fd)
{
    const int times = PATIENT_PROBES;
    const unsigned none = 0;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &times, sizeof times);
    /* Linux also applies this limit to a receiver that answers, but has no room. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &none, sizeof none);
}

/* Starts to connect to the next usable address. False, with conn->why set, when there is none left. */
static bool dial_try_next(struct conn *conn)
{
    struct dial *dial = conn->establish_state;

    while (dial->next < dial->resolved.count) {
        const struct sockaddr *to = (const struct sockaddr *)&dial->resolved.entries[dial->next].socket;
        socklen_t length = dial->resolved.entries[dial->next++].length;
        int fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0) {
            (void)err_set_errno(&conn->why, errno, "could not make a socket");
            continue;
        }
        socket_options(fd);
        if (connect(fd, to, length) < 0 && errno != EINPROGRESS) {
            conn->host_answered = errno == ECONNREFUSED;
            (void)err_set_errno(&conn->why, errno, "could not connect");
            (void)close(fd);
            continue;
        }
        unsigned left_ms = conn_time_left(conn);
        conn_start(conn, fd, true);
        conn_deadline(conn, dial->next < dial->resolved.count && left_ms > TRY_MS ? TRY_MS : left_ms);
        return true;
    }
    if (dial->resolved.more)
        (void)err_wrap(&conn->why, "'%s' has more than %d addresses, and further ones are not tried",
                       dial->address.host, RESOLVED_MAX);
    resolver_doubt(conn->net->resolver, &dial->address);
    return false;
}

/* Tries the known addresses. Ends the connection when none is usable. */
static void dial_try_first(struct conn *conn)
{
    if (!dial_try_next(conn))
        conn_fail(conn, NULL);
}

static void dial_lookup_ended(void *ctx, const struct resolved *resolved, const char *reason)
{
    struct conn *conn = ctx;
    struct dial *dial = conn->establish_state;

    dial->lookup = NULL;
    if (conn->phase == CONN_DOWN) /* ended in this turn of the loop; its memory is freed later in the same turn */
        return;
    if (resolved)
        dial->resolved = *resolved;
    else if (!resolver_known(conn->net->resolver, &dial->address, false, &dial->resolved))
        (void)err_set(&conn->why, ERR_SYSTEM, "could not look '%s' up: %s", dial->address.host, reason);
    dial_try_first(conn);
}

/* Tries the next address, because the socket or the lookup failed or took too long. */
static bool dial_unreachable(struct conn *conn)
{
    struct dial *dial = conn->establish_state;

    if (dial->lookup) {
        lookup_forget(dial->lookup);
        dial->lookup = NULL;
        (void)err_set(&conn->why, ERR_TIMEOUT, "could not look '%s' up in time: the name server is slow or down",
                      dial->address.host);
        (void)resolver_known(conn->net->resolver, &dial->address, false, &dial->resolved);
    }
    return dial_try_next(conn);
}

static void dial_send_hello(struct conn *conn)
{
    const struct dial *dial = conn->establish_state;
    struct net_hello hello = conn->net->self;
    AUTO(buf) frame = { .max = PROOF_BYTES_MAX + HELLO_BYTES_MAX };

    hello.kind = conn->kind;
    hello.aside = conn->hello.aside;
    hello.apart = hello.apart && conn->kind != NET_REQUEST;
    proof_append(conn, true, &frame);
    hello_encode(&frame, &hello, dial->wanted_id);
    assert(!frame.failed);
    /* The hello makes the other side close the previous connection. On a slow link, giving up now would leave none. */
    if (conn->kind == NET_PEER || conn->kind == NET_RAFT)
        conn_deadline(conn, NET_ESTABLISH_MS);
    conn_send_frame(conn, frame.bytes, frame.length);
}

/* Anybody may listen at that address. So a refusal has consequences only if a member sends it. */
static void dial_take_refusal(struct conn *conn, struct err *why)
{
    struct net *net = conn->net;
    char doubt[NET_REASON_MAX];
    bool member = why->code != ERR_CONFIG && proof_holds(conn, 0, doubt, sizeof doubt);

    if (why->code == ERR_STALE && member && net->callbacks.expelled)
        net->callbacks.expelled(net->callbacks.ctx, why->text);
    if (why->code == ERR_NOT_FOUND) {
        why->code = ERR_REFUSED;
        if (conn->kind != NET_REQUEST && member)
            (void)text_copy(net->distrust, sizeof net->distrust, why->text);
        else if (conn->kind != NET_REQUEST)
            net->refused = true;
    }
    conn_fail(conn, why);
}

static void dial_read_answer(struct conn *conn, const uint8_t *bytes, size_t length)
{
    struct dial *dial = conn->establish_state;
    struct cursor from = cursor_of(bytes, length);
    char doubt[NET_REASON_MAX];
    struct err why;

    if (!proof_take(conn, &from)) {
        conn_close(conn, ERR_CONFIG, "the other side sent a damaged answer to the greeting");
    } else if (hello_answer_decode(bytes + from.at, length - from.at, &why) < 0) {
        dial_take_refusal(conn, &why);
    } else if (!proof_holds(conn, dial->wanted_id, doubt, sizeof doubt)) {
        conn_close(conn, ERR_REFUSED, doubt);
    } else {
        conn->net->distrust[0] = '\0';
        conn_set_up(conn);
        dial->up(conn);
    }
}

static void dial_free(struct conn *conn)
{
    struct dial *dial = conn->establish_state;

    lookup_forget(dial->lookup);
    free(dial);
}

static const struct conn_ops establish_ops = {
    .frame_bytes_max = PROOF_BYTES_MAX + HELLO_BYTES_MAX,
    .try_another = dial_unreachable,
    .secured = dial_send_hello,
    .frame = dial_read_answer,
    .down = dial_free,
};

struct conn *dial(struct net *net, enum net_kind kind, uint64_t wanted_id, const char *address,
                  const struct conn_ops *ops, void (*up)(struct conn *conn), void *owner)
{
    struct conn *conn = conn_new(net, &establish_ops, false);
    struct dial *dial = memory_new(sizeof *dial);
    struct err why;

    dial->wanted_id = wanted_id;
    dial->up = up;
    conn->establish_state = dial;
    conn->ops = ops;
    conn->owner = owner;
    conn->kind = kind;
    conn->peer_id = wanted_id;
    if (net->closing) {
        conn_close(conn, ERR_CANCELED, "the network is being closed");
    } else if (address_parse(&dial->address, address, &why)) {
        conn_fail(conn, &why);
    } else if (resolver_known(net->resolver, &dial->address, true, &dial->resolved)) {
        resolver_confirm(net->resolver, &dial->address);
        dial_try_first(conn);
    } else if ((dial->lookup = lookup_start(net->resolver, &dial->address, dial_lookup_ended, conn))) {
        conn_deadline(conn, RESOLVE_PATIENCE_MS);
    } else {
        (void)err_set(&conn->why, ERR_SYSTEM, "could not look '%s' up: too many lookups under way", dial->address.host);
        (void)resolver_known(net->resolver, &dial->address, false, &dial->resolved);
        dial_try_first(conn);
    }
    return conn;
}
