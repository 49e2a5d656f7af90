/* conn.c - sockets, TLS sessions and frames. See conn.h. */
#include "net/conn.h"

#include "base/memory.h"
#include "net/private.h"

#include <errno.h>
#include <openssl/err.h>
#include <poll.h>

#define FRAME_HEADER_BYTES 4
#define WAITING_READS_MAX 64
#define OUT_KEEP_BYTES 4096 /* the largest buffer that an idle connection keeps */

static const struct conn_ops *current_ops(const struct conn *conn)
{
    return conn->phase == CONN_UP ? conn->ops : conn->establish;
}

static void conn_update_events(struct conn *conn)
{
    bool write = conn->phase == CONN_CONNECTING || conn->out_end > conn->out_start;
    bool read = conn->phase != CONN_CONNECTING && !conn->held_up;

    if (conn->phase != CONN_DOWN)
        watch_set(conn->watch, (read ? UV_READABLE : 0) | (write ? UV_WRITABLE : 0));
}

static void conn_free(uv_handle_t *handle)
{
    struct conn *conn = handle->data;
    struct net *net = conn->net;

    if (conn->establish && conn->establish->down)
        conn->establish->down(conn);
    if (conn->ops && conn->ops->down)
        conn->ops->down(conn);
    SSL_free(conn->ssl);
    buf_release(&conn->in);
    free(conn->out);
    free(conn);
    net_handle_closed(net);
}

struct conn *conn_new(struct net *net, const struct conn_ops *establish, bool inbound)
{
    struct conn *conn = memory_new(sizeof *conn);

    conn->net = net;
    conn->establish = establish;
    conn->inbound = inbound;
    conn->phase = CONN_CONNECTING;
    conn->establish_by = uv_now(net->loop) + NET_ESTABLISH_MS;
    (void)uv_timer_init(net->loop, &conn->timer);
    conn->timer.data = conn;
    net_handle_opened(net);
    buf_init(&conn->in, FRAME_HEADER_BYTES + NET_REQUEST_BYTES_MAX);
    conn->next = net->conns;
    if (conn->next)
        conn->next->prev = conn;
    net->conns = conn;
    return conn;
}

void conn_fail(struct conn *conn, const struct err *why)
{
    if (conn->phase == CONN_DOWN)
        return;
    if (why)
        conn->why = *why;
    /* Tells the other side that this end is intended. It does not matter if the message is lost. */
    if (conn->phase == CONN_UP && conn->ssl)
        (void)SSL_shutdown(conn->ssl);
    ERR_clear_error();
    conn->phase = CONN_DOWN;
    if (conn->prev)
        conn->prev->next = conn->next;
    else
        conn->net->conns = conn->next;
    if (conn->next)
        conn->next->prev = conn->prev;
    if (conn->watch)
        counts_read(conn->watch->fd, &conn->packets);
    watch_close(conn->watch);
    conn->watch = NULL;
    uv_close((uv_handle_t *)&conn->timer, conn_free);
}

void conn_close(struct conn *conn, enum err_code code, const char *reason)
{
    struct err why;

    (void)err_set(&why, code, "%s", reason);
    conn_fail(conn, &why);
}

void conn_displace(struct conn *conn)
{
    struct conn *next;

    for (struct conn *old = conn->net->conns; old; old = next) {
        next = old->next;
        if (old != conn && old->inbound && old->phase == CONN_UP && old->kind == conn->kind &&
            old->hello.aside == conn->hello.aside && old->peer_id == conn->peer_id)
            conn_close(old, ERR_STALE, "the member has made a new connection");
    }
}

void conn_close_from(struct net *net, uint64_t raft_id)
{
    struct conn *next;

    for (struct conn *conn = net->conns; conn; conn = next) {
        next = conn->next;
        if (conn->inbound && conn->phase == CONN_UP && conn->kind != NET_REQUEST && conn->peer_id == raft_id)
            conn_close(conn, ERR_CANCELED, "the node is not a member any more");
    }
}

void conn_close_to(struct net *net, uint64_t raft_id, const struct conn *kept)
{
    struct conn *next;

    for (struct conn *conn = net->conns; conn; conn = next) {
        next = conn->next;
        if (conn != kept && !conn->inbound && conn->kind != NET_REQUEST && conn->kind != NET_RELAY &&
            conn->peer_id == raft_id)
            conn_close(conn, ERR_STALE, "the connection has stalled, and a new one works");
    }
}

/* Handles a failed call of TLS. True: the socket is only not ready, try again later. False: the connection has been
 * ended. */
static bool conn_is_retryable(struct conn *conn, int result)
{
    struct err why;
    int error = SSL_get_error(conn->ssl, result);
    /* Any program may connect and send anything. Only a TLS alert says that the other side has refused this one. */
    bool telling = !conn->inbound || ERR_GET_REASON(ERR_peek_error()) >= SSL_AD_REASON_OFFSET;

    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
        return true;
    if (error == SSL_ERROR_ZERO_RETURN)
        (void)err_set(&why, ERR_SYSTEM, "the other side closed the connection");
    else
        (void)tls_failure(&conn->net->tls, conn->ssl, result, &why);
    conn->net->refused = conn->net->refused || (telling && why.code == ERR_REFUSED);
    conn_fail(conn, &why);
    return false;
}

static void conn_flush(struct conn *conn)
{
    const struct conn_ops *ops = current_ops(conn);

    conn->gathers = false;
    while (conn->out_start < conn->out_end) {
        size_t length = conn->out_end - conn->out_start;
        ERR_clear_error();
        int sent = SSL_write(conn->ssl, conn->out + conn->out_start,
                             (int)(length < CONN_CHUNK_BYTES ? length : CONN_CHUNK_BYTES));
        if (sent <= 0) {
            if (conn_is_retryable(conn, sent))
                conn_update_events(conn);
            return;
        }
        conn->out_start += (size_t)sent;
    }
    conn->out_start = conn->out_end = 0;
    if (conn->out_size > OUT_KEEP_BYTES) {
        free(conn->out);
        conn->out = NULL;
        conn->out_size = 0;
    }
    if (conn->close_when_drained) {
        conn_fail(conn, NULL);
        return;
    }
    conn_update_events(conn);
    if (ops->drained)
        ops->drained(conn);
}

static void conn_queue_bytes(struct conn *conn, const void *bytes, size_t length)
{
    if (conn->out_size - conn->out_end < length && conn->out_start > 0) {
        memmove(conn->out, conn->out + conn->out_start, conn->out_end - conn->out_start);
        conn->out_end -= conn->out_start;
        conn->out_start = 0;
    }
    if (conn->out_size - conn->out_end < length) {
        size_t size = 2 * conn->out_size > conn->out_end + length ? 2 * conn->out_size : conn->out_end + length;
        uint8_t *out = realloc(conn->out, size);
        if (!out)
            abort();
        conn->out = out;
        conn->out_size = size;
    }
    memcpy(conn->out + conn->out_end, bytes, length);
    conn->out_end += length;
}

void conn_gather_frame(struct conn *conn, const uint8_t *bytes, size_t length)
{
    uint8_t header[FRAME_HEADER_BYTES] = { (uint8_t)length, (uint8_t)(length >> 8), (uint8_t)(length >> 16),
                                           (uint8_t)(length >> 24) };

    if (conn->phase != CONN_HELLO && conn->phase != CONN_UP)
        return;
    conn->gathers = conn->gathers || conn->out_start == conn->out_end;
    conn_queue_bytes(conn, header, sizeof header);
    conn_queue_bytes(conn, bytes, length);
}

void conn_send_gathered(struct conn *conn)
{
    if (conn->gathers && conn->phase != CONN_DOWN)
        conn_flush(conn);
}

void conn_send_frame(struct conn *conn, const uint8_t *bytes, size_t length)
{
    conn_gather_frame(conn, bytes, length);
    conn_send_gathered(conn);
}

void conn_send_bytes(struct conn *conn, const uint8_t *bytes, size_t length)
{
    bool idle = conn->out_start == conn->out_end;

    if (conn->phase != CONN_UP)
        return;
    conn_queue_bytes(conn, bytes, length);
    if (idle)
        conn_flush(conn);
}

size_t conn_unsent(const struct conn *conn)
{
    return conn->out_end - conn->out_start;
}

void conn_close_when_drained(struct conn *conn)
{
    if (conn->phase == CONN_DOWN)
        return;
    conn->close_when_drained = true;
    if (conn_unsent(conn) == 0)
        conn_fail(conn, NULL);
}

static size_t frame_length(const uint8_t *header)
{
    return (size_t)header[0] | (size_t)header[1] << 8 | (size_t)header[2] << 16 | (size_t)header[3] << 24;
}

/* Delivers the first frame in bytes, if it is complete. Returns the number of bytes that it used. */
static size_t conn_take_frame(struct conn *conn, const uint8_t *bytes, size_t length)
{
    const struct conn_ops *ops = current_ops(conn);

    if (length < FRAME_HEADER_BYTES)
        return 0;
    size_t body = frame_length(bytes);
    if (body > ops->frame_bytes_max) {
        conn_close(conn, ERR_TOO_BIG, "the other side sent too much data");
        return 0;
    }
    if (length < FRAME_HEADER_BYTES + body)
        return 0;
    ops->frame(conn, bytes + FRAME_HEADER_BYTES, body);
    return FRAME_HEADER_BYTES + body;
}

/* How many bytes the frame in conn->in still needs, as far as that is known. */
static size_t frame_lacks(const struct conn *conn)
{
    size_t have = conn->in.length;

    if (have < FRAME_HEADER_BYTES)
        return FRAME_HEADER_BYTES - have;
    return FRAME_HEADER_BYTES + frame_length(conn->in.bytes) - have;
}

/* Delivers received bytes, and keeps an incomplete frame. The phase may change during this, and with it the ops. */
static void conn_take_bytes(struct conn *conn, const uint8_t *bytes, size_t length)
{
    while (length > 0 && conn->phase != CONN_DOWN) {
        size_t taken;
        if (conn->in.length > 0) {
            taken = frame_lacks(conn) < length ? frame_lacks(conn) : length;
            buf_put(&conn->in, bytes, taken);
            if (conn->in.failed)
                abort();
            if (conn_take_frame(conn, conn->in.bytes, conn->in.length) > 0)
                buf_release(&conn->in);
        } else if (current_ops(conn)->bytes) {
            current_ops(conn)->bytes(conn, bytes, length);
            return;
        } else if ((taken = conn_take_frame(conn, bytes, length)) == 0 && conn->phase != CONN_DOWN) {
            taken = length;
            buf_put(&conn->in, bytes, length);
        }
        bytes += taken;
        length -= taken;
    }
}

static void conn_read_all(struct conn *conn)
{
    uint8_t chunk[CONN_CHUNK_BYTES];

    do {
        ERR_clear_error();
        int got = SSL_read(conn->ssl, chunk, sizeof chunk);
        if (got <= 0) {
            (void)conn_is_retryable(conn, got);
            return;
        }
        conn_take_bytes(conn, chunk, (size_t)got);
        /* The loop reports bytes that are still in the kernel. It does not know about bytes that TLS has already
         * read. */
    } while (conn->phase != CONN_DOWN && !conn->held_up && SSL_has_pending(conn->ssl));
}

void conn_read_waiting(struct conn *conn)
{
    for (int i = 0; i < WAITING_READS_MAX && conn_is_up(conn); i++) {
        struct pollfd socket = { .fd = conn->watch->fd, .events = POLLIN };
        if (poll(&socket, 1, 0) <= 0)
            return;
        conn_read_all(conn);
    }
}

void conn_hold(struct conn *conn, bool held_up)
{
    if (conn->phase == CONN_DOWN || conn->held_up == held_up)
        return;
    conn->held_up = held_up;
    conn_update_events(conn);
    if (!held_up && SSL_has_pending(conn->ssl))
        conn_read_all(conn);
}

unsigned conn_time_left(const struct conn *conn)
{
    uint64_t now = uv_now(conn->net->loop);

    return conn->establish_by > now ? (unsigned)(conn->establish_by - now) : 1;
}

static void conn_handshake(struct conn *conn)
{
    struct err why;

    ERR_clear_error();
    int result = SSL_do_handshake(conn->ssl);
    if (result != 1) {
        if (SSL_get_error(conn->ssl, result) == SSL_ERROR_WANT_WRITE)
            watch_set(conn->watch, UV_WRITABLE);
        else if (conn_is_retryable(conn, result))
            watch_set(conn->watch, UV_READABLE);
        return;
    }
    if (!tls_proven(&conn->net->tls, conn->ssl, &conn->proof)) {
        (void)err_set(&why, ERR_REFUSED, "the other side did not prove that it belongs to the cluster");
        conn_fail(conn, &why);
        return;
    }
    conn->phase = CONN_HELLO;
    conn_update_events(conn);
    conn->establish->secured(conn);
    if (conn->phase != CONN_DOWN && SSL_has_pending(conn->ssl))
        conn_read_all(conn);
}

static void socket_ready(void *owner, int events)
{
    struct conn *conn = owner;

    /* Also after an error: the alert of a side that refuses this one can lie before its reset. */
    if (conn->phase == CONN_HANDSHAKE) {
        conn_handshake(conn);
        return;
    }
    int number = events && conn->phase != CONN_CONNECTING ? 0 : watch_error(conn->watch);
    if (!events || number) {
        struct err why;
        (void)err_set_errno(&why, number ? number : ECONNRESET,
                            conn->phase == CONN_CONNECTING ? "could not connect" : "connection broke");
        conn->why = why;
        conn->host_answered = number == ECONNREFUSED || number == ECONNRESET;
        if (conn->phase != CONN_CONNECTING || !conn->establish->try_another || !conn->establish->try_another(conn))
            conn_fail(conn, NULL);
        return;
    }
    if (conn->phase == CONN_CONNECTING) {
        conn->phase = CONN_HANDSHAKE;
        conn->host_answered = true;
        conn_deadline(conn, conn_time_left(conn));
        conn_handshake(conn);
        return;
    }
    if (events & UV_WRITABLE)
        conn_flush(conn);
    if (conn->phase != CONN_DOWN && events & UV_READABLE)
        conn_read_all(conn);
}

void conn_start(struct conn *conn, int fd, bool pending)
{
    watch_close(conn->watch);
    SSL_free(conn->ssl);
    conn->watch = watch_new(conn->net, fd, socket_ready, conn);
    conn->ssl = conn->watch ? tls_session(&conn->net->tls, fd, !conn->inbound) : NULL;
    if (!conn->ssl) {
        conn_close(conn, ERR_MEMORY, "could not set a TLS session up");
        return;
    }
    conn_limit_packets(conn);
    conn->phase = pending ? CONN_CONNECTING : CONN_HANDSHAKE;
    watch_set(conn->watch, conn->inbound ? UV_READABLE : UV_WRITABLE);
}

void conn_set_up(struct conn *conn)
{
    assert(conn->phase == CONN_HELLO && conn->ops);
    conn->phase = CONN_UP;
    conn->net->refused = conn->net->refused && conn->kind == NET_PROXY;
    conn_deadline(conn, 0);
}

static void conn_timed_out(uv_timer_t *timer)
{
    struct conn *conn = timer->data;
    static const char *const texts[] = {
        [CONN_CONNECTING] = "no connection in time",
        [CONN_HANDSHAKE] = "no TLS handshake in time",
        [CONN_HELLO] = "no answer to the greeting in time",
        [CONN_UP] = "no answer in time",
    };

    (void)err_set(&conn->why, ERR_TIMEOUT, "%s", texts[conn->phase]);
    if (conn->phase == CONN_CONNECTING && conn->establish->try_another && conn->establish->try_another(conn))
        return;
    conn_fail(conn, NULL);
}

void conn_deadline(struct conn *conn, unsigned ms)
{
    if (conn->phase == CONN_DOWN)
        return;
    if (ms)
        (void)uv_timer_start(&conn->timer, conn_timed_out, ms, 0);
    else
        (void)uv_timer_stop(&conn->timer);
}
