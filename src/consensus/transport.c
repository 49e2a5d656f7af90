/*
 * transport.c - gives libraft its streams: file descriptors that the caller has connected and secured.
 *
 * libraft takes each stream over: it sets its data, closes it and frees it with raft_free. So the handle must be the
 * start of a block of raft_malloc.
 *
 * libraft reads only the streams that other members have opened. What arrives there passes the check of wire.h first.
 */
#include "consensus/private.h"

#include <unistd.h>

#include "base/memory.h"
#include "consensus/wire.h"

#define KEEP_OPEN_MS 2000

struct inlet {
    uv_pipe_t pipe; /* must be first */
    struct consensus *consensus;
    uint64_t id;
    uv_read_cb read; /* libraft's */
    struct wire wire;
    size_t arrived; /* bytes of the next part */
};

/* Takes fd. NULL when the loop cannot use it. */
static struct uv_stream_s *transport_open_stream(struct consensus *consensus, int fd)
{
    uv_pipe_t *pipe = raft_malloc(sizeof(struct inlet));

    if (!pipe)
        abort();
    (void)uv_pipe_init(consensus->loop, pipe, 0);
    if (uv_pipe_open(pipe, fd)) {
        (void)close(fd);
        uv_close((uv_handle_t *)pipe, (uv_close_cb)raft_free);
        return NULL;
    }
    return (struct uv_stream_s *)pipe;
}

static int transport_start(struct raft_uv_transport *transport, raft_id id, const char *address)
{
    (void)transport, (void)id, (void)address; /* known already */
    return 0;
}

static int transport_listen(struct raft_uv_transport *transport, raft_uv_accept_cb accept_stream)
{
    struct consensus *consensus = transport->impl;

    consensus->accept_stream = accept_stream;
    return 0;
}

static void transport_forget_dial(struct consensus *consensus, struct dial *dial)
{
    struct dial **link = &consensus->dials;

    while (*link != dial)
        link = &(*link)->next;
    *link = dial->next;
    dial->consensus = NULL;
}

static void transport_dialled(void *ctx, int fd)
{
    struct dial *dial = ctx;
    struct consensus *consensus = dial->consensus;
    struct raft_uv_connect *request = dial->request;

    if (consensus)
        transport_forget_dial(consensus, dial);
    free(dial);
    if (!consensus) {
        if (fd >= 0)
            (void)close(fd);
        return;
    }
    struct uv_stream_s *stream = fd >= 0 ? transport_open_stream(consensus, fd) : NULL;
    request->cb(request, stream, stream ? 0 : RAFT_NOCONNECTION);
}

static int transport_connect(struct raft_uv_transport *transport, struct raft_uv_connect *request, raft_id id,
                             const char *address, raft_uv_connect_cb done)
{
    struct consensus *consensus = transport->impl;

    if (consensus->down)
        return RAFT_NOCONNECTION;
    struct dial *dial = memory_new(sizeof *dial);
    request->cb = done;
    dial->consensus = consensus;
    dial->request = request;
    dial->next = consensus->dials;
    consensus->dials = dial;
    consensus->callbacks.dial(consensus->callbacks.ctx, id, address, transport_dialled, dial);
    return 0;
}

static void transport_stop(struct raft_uv_transport *transport, raft_uv_transport_close_cb done)
{
    struct consensus *consensus = transport->impl;

    consensus->accept_stream = NULL;
    while (consensus->dials) {
        struct raft_uv_connect *request = consensus->dials->request;
        transport_forget_dial(consensus, consensus->dials);
        request->cb(request, NULL, RAFT_CANCELED);
    }
    done(transport);
}

void transport_init(struct consensus *consensus)
{
    consensus->transport = (struct raft_uv_transport){
        .version = 1,
        .impl = consensus, /* never data: libraft overwrites it */
        .init = transport_start,
        .listen = transport_listen,
        .connect = transport_connect,
        .close = transport_stop,
    };
}

/* libraft offers the rest of its buffer for one part. So the check needs no copy, and no system call of its own. */
static void transport_read(uv_stream_t *stream, ssize_t length, const uv_buf_t *rest)
{
    struct inlet *inlet = (struct inlet *)stream;
    const struct consensus_callbacks *callbacks = &inlet->consensus->callbacks;
    const char *fault = NULL;

    assert(length <= 0 || rest->len == inlet->wire.length - inlet->arrived);
    if (length > 0 && (size_t)length < rest->len) {
        inlet->arrived += (size_t)length;
    } else if (length > 0) {
        fault = wire_take(&inlet->wire, (const uint8_t *)rest->base - inlet->arrived);
        inlet->arrived = 0;
    }
    if (fault && callbacks->forged)
        callbacks->forged(callbacks->ctx, inlet->id, fault);
    inlet->read(stream, fault ? UV_EPROTO : length, rest); /* after an error, libraft closes the stream */
}

/* libraft has begun to read the stream, and has got nothing yet. */
static void transport_check_stream(struct consensus *consensus, uint64_t id, uv_stream_t *stream)
{
    struct inlet *inlet = (struct inlet *)stream;

    inlet->consensus = consensus;
    inlet->id = id;
    inlet->read = stream->read_cb;
    inlet->arrived = 0;
    wire_begin(&inlet->wire);
    stream->read_cb = transport_read;
}

void consensus_accept(struct consensus *consensus, uint64_t id, const char *address, int fd)
{
    if (!consensus->accept_stream || consensus->down || id == consensus->id || id == 0) {
        (void)close(fd);
        return;
    }
    struct uv_stream_s *stream = transport_open_stream(consensus, fd);
    if (!stream)
        return;
    consensus->accept_stream(&consensus->transport, id, address, stream);
    if (!uv_is_closing((uv_handle_t *)stream))
        transport_check_stream(consensus, id, stream);
}

static void transport_sent(struct raft_io_send *request, int status)
{
    (void)status;
    free(request);
}

/* libraft opens a stream for the first message. Each member ignores an answer with term 0. */
void transport_keep_open(struct consensus *consensus)
{
    const struct raft_configuration *members = &consensus->raft.configuration;
    bool votes = false;

    if (consensus->raft.state != RAFT_FOLLOWER || consensus->seen_leader == 0 ||
        uv_now(consensus->loop) - consensus->kept_open_at < KEEP_OPEN_MS)
        return;
    for (unsigned i = 0; i < members->n; i++)
        votes = votes || (members->servers[i].id == consensus->id && members->servers[i].role == RAFT_VOTER);
    for (unsigned i = 0; votes && i < members->n; i++) {
        const struct raft_server *server = &members->servers[i];
        if (server->role != RAFT_VOTER || server->id == consensus->id || server->id == consensus->seen_leader)
            continue;
        const struct raft_message message = { .type = RAFT_APPEND_ENTRIES_RESULT,
                                              .server_id = server->id,
                                              .server_address = server->address };
        consensus->kept_open_at = uv_now(consensus->loop);
        (void)consensus->io.send(&consensus->io, memory_new(sizeof(struct raft_io_send)), &message, transport_sent);
    }
}
