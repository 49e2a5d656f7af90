/*
 * stream.c - raft streams and relays: copies bytes between TLS and one end of a socketpair. libraft has the other end,
 * or a local process.
 *
 * Each direction has back-pressure: while one side accepts no more bytes, the other side is not read. So little data
 * collects here. TLS and its key stay on our side of the pair.
 */
#include "base/memory.h"
#include "net/private.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#define UNSENT_MAX (64u << 10) /* with more unsent bytes towards TLS, the pair is not read */

struct stream {
    struct conn *conn;
    struct watch *inner; /* our end of the pair; NULL until there is one */
    struct buf stash;    /* bytes that the pair did not accept: at most one chunk */
    size_t stash_start;
    void (*done)(void *ctx, int fd); /* of net_dial_raft, until called */
    void *ctx;
    uint64_t sent_bytes, received_bytes;
    bool up;
};

static void stream_update_inner(struct stream *stream)
{
    bool read = conn_unsent(stream->conn) <= UNSENT_MAX && !stream->conn->close_when_drained;
    bool write = stream->stash.length > 0;

    watch_set(stream->inner, (read ? UV_READABLE : 0) | (write ? UV_WRITABLE : 0));
}

/* Sends as much as the pair accepts. Returns the number of bytes, or -1 when raft has closed its end. */
static ssize_t stream_push(struct stream *stream, const uint8_t *bytes, size_t length)
{
    ssize_t sent = send(stream->inner->fd, bytes, length, MSG_NOSIGNAL);

    if (sent >= 0)
        return sent;
    if (errno == EAGAIN || errno == EINTR)
        return 0;
    conn_close(stream->conn, ERR_SYSTEM, "raft has closed the stream");
    return -1;
}

/* Copies bytes from TLS to raft. */
static void stream_receive_bytes(struct conn *conn, const uint8_t *bytes, size_t length)
{
    struct stream *stream = conn->owner;
    ssize_t sent = stream->stash.length ? 0 : stream_push(stream, bytes, length);

    stream->received_bytes += length;
    if (sent < 0 || (size_t)sent == length)
        return;
    buf_put(&stream->stash, bytes + sent, length - (size_t)sent);
    if (stream->stash.failed)
        abort();
    conn_hold(conn, true);
    stream_update_inner(stream);
}

static void stream_push_stash(struct stream *stream)
{
    struct buf *stash = &stream->stash;
    ssize_t sent = stream_push(stream, stash->bytes + stream->stash_start, stash->length - stream->stash_start);

    if (sent < 0)
        return;
    stream->stash_start += (size_t)sent;
    if (stream->stash_start < stash->length)
        return;
    buf_release(stash);
    stream->stash_start = 0;
    stream_update_inner(stream);
    conn_hold(stream->conn, false);
}

/* Copies bytes from raft to TLS. */
static void stream_pull(struct stream *stream)
{
    uint8_t chunk[CONN_CHUNK_BYTES];
    ssize_t got = recv(stream->inner->fd, chunk, sizeof chunk, 0);

    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (got == 0 && stream->conn->kind == NET_RELAY) {
        conn_close_when_drained(stream->conn);
        stream_update_inner(stream);
        return;
    }
    if (got <= 0) {
        conn_close(stream->conn, ERR_SYSTEM, "raft has closed the stream");
        return;
    }
    stream->sent_bytes += (size_t)got;
    conn_send_bytes(stream->conn, chunk, (size_t)got);
    if (conn_is_up(stream->conn))
        stream_update_inner(stream);
}

static void inner_ready(void *owner, int events)
{
    struct stream *stream = owner;

    if (!events) {
        conn_close(stream->conn, ERR_SYSTEM, "raft has closed the stream");
        return;
    }
    if (events & UV_WRITABLE && stream->stash.length > 0)
        stream_push_stash(stream);
    if (events & UV_READABLE && conn_is_up(stream->conn))
        stream_pull(stream);
}

static void stream_drained(struct conn *conn)
{
    struct stream *stream = conn->owner;

    if (stream->inner)
        stream_update_inner(stream);
}

/* The line that net_relay() promises. An empty socket has room for it. */
static void stream_tell(int fd, const char *reason)
{
    char line[NET_REASON_MAX];
    int length = snprintf(line, sizeof line, "%.*s\n", NET_REASON_MAX - 2, reason);

    (void)send(fd, line, (size_t)length, MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void stream_free(struct conn *conn)
{
    const struct net_callbacks *callbacks = &conn->net->callbacks;
    struct stream *stream = conn->owner;

    if (conn->kind == NET_RELAY && stream->up && !conn->hello.aside)
        callbacks->relay_ended(callbacks->ctx, conn->peer_id, stream->sent_bytes, stream->received_bytes);
    else if (conn->kind == NET_RELAY && !stream->up && stream->inner)
        stream_tell(stream->inner->fd, conn->why.text[0] ? conn->why.text : "the connection has ended");
    if (stream->done)
        stream->done(stream->ctx, -1);
    watch_close(stream->inner);
    buf_release(&stream->stash);
    free(stream);
}

static const struct conn_ops ops = { .bytes = stream_receive_bytes, .drained = stream_drained, .down = stream_free };

static struct stream *stream_new(void)
{
    struct stream *stream = memory_new(sizeof *stream);

    buf_init(&stream->stash, 2 * CONN_CHUNK_BYTES);
    return stream;
}

/* Makes the pair for a connection that is up. Returns raft's end, or -1 after it has ended the connection. */
static int stream_open_pair(struct stream *stream)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) < 0) {
        (void)err_set_errno(&stream->conn->why, errno, "could not make a socketpair");
        conn_fail(stream->conn, NULL);
        return -1;
    }
    stream->inner = watch_new(stream->conn->net, fds[1], inner_ready, stream);
    if (!stream->inner) {
        (void)close(fds[0]);
        conn_close(stream->conn, ERR_SYSTEM, "could not watch a socketpair");
        return -1;
    }
    stream_update_inner(stream);
    return fds[0];
}

static void stream_dialled(struct conn *conn)
{
    struct stream *stream = conn->owner;
    void (*done)(void *ctx, int fd) = stream->done;
    int fd = stream_open_pair(stream);

    if (fd < 0)
        return; /* stream_free() reports the failure. */
    stream->done = NULL;
    done(stream->ctx, fd);
}

void net_dial_raft(struct net *net, uint64_t raft_id, const char *address, void (*done)(void *ctx, int fd), void *ctx)
{
    struct stream *stream = stream_new();

    stream->done = done;
    stream->ctx = ctx;
    stream->conn = dial(net, NET_RAFT, raft_id, address, &ops, stream_dialled, stream);
}

static void relay_set_up(struct stream *stream)
{
    stream->up = true;
    socket_options_patient(stream->conn->watch->fd);
}

static void relay_dialled(struct conn *conn)
{
    struct stream *stream = conn->owner;

    relay_set_up(stream);
    stream_tell(stream->inner->fd, "");
    stream_update_inner(stream);
}

void net_relay(struct net *net, uint64_t raft_id, const char *address, bool aside, int fd)
{
    struct stream *stream = stream_new();

    stream->inner = watch_new(net, fd, inner_ready, stream);
    if (!stream->inner) {
        free(stream);
        return;
    }
    stream->conn = dial(net, NET_RELAY, raft_id, address, &ops, relay_dialled, stream);
    stream->conn->hello.aside = aside;
}

void stream_accepted(struct conn *conn)
{
    const struct net_callbacks *callbacks = &conn->net->callbacks;
    struct stream *stream = stream_new();

    conn_displace(conn);
    stream->conn = conn;
    conn->owner = stream;
    conn->ops = &ops;
    conn_set_up(conn);
    int fd = stream_open_pair(stream);
    if (fd >= 0 && conn->kind == NET_RELAY) {
        relay_set_up(stream);
        callbacks->relay(callbacks->ctx, &conn->hello, fd);
    } else if (fd >= 0) {
        callbacks->raft_stream(callbacks->ctx, &conn->hello, fd);
    }
}
