/* session.c - see session.h. */
#include "proxy/session.h"

#include <errno.h>
#include <unistd.h>

#include "base/memory.h"

#define CHUNK_BYTES 65536
#define OPENING_BYTES_MAX 16384 /* more than PostgreSQL reads before it answers */

static uint8_t chunk[CHUNK_BYTES];

static void side_ready(uv_poll_t *poll, int status, int events);

static bool side_would_block(void)
{
    return errno == EAGAIN || errno == EINTR;
}

static void side_wait_for(struct side *side, int events)
{
    if (side->events == events)
        return;
    side->events = events;
    (void)uv_poll_start(&side->poll, events, side_ready);
}

static void side_freed(uv_handle_t *handle)
{
    free(handle->data);
}

static void side_close(struct side *side)
{
    if (!side)
        return;
    uv_close((uv_handle_t *)&side->poll, side_freed);
    (void)close(side->fd);
    buf_release(&side->pending);
}

struct side *session_new_side(struct session *session, uv_loop_t *loop, int fd)
{
    struct side *side = memory_new(sizeof *side);

    if (uv_poll_init(loop, &side->poll, fd) < 0) {
        (void)close(fd);
        free(side);
        return NULL;
    }
    side->poll.data = side;
    side->session = session;
    side->fd = fd;
    buf_init(&side->pending, CHUNK_BYTES);
    return side;
}

void session_drop_server(struct session *session)
{
    const struct linger reset = { .l_onoff = 1 };

    if (session->server)
        (void)setsockopt(session->server->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    side_close(session->server);
    session->server = NULL;
    session->connected = false;
}

void session_free(struct session *session)
{
    side_close(session->client);
    side_close(session->server);
    buf_release(&session->opening);
    free(session);
}

/* A side is read only while the other one has taken all, so a slow reader holds its sender up. */
void session_watch(struct session *session)
{
    struct side *client = session->client;
    struct side *server = session->server;
    const bool unsent =
        server && (session->answered ? server->pending.length > 0 : server->taken < session->opening.length);
    const bool room = session->answered ? !unsent : session->opening.length < OPENING_BYTES_MAX;

    side_wait_for(client, (room && !client->ended ? UV_READABLE : 0) | (client->pending.length ? UV_WRITABLE : 0));
    if (!server)
        return;
    side_wait_for(server,
                  (session->connected && !client->pending.length ? UV_READABLE : 0) | (unsent ? UV_WRITABLE : 0));
    if (client->ended && !unsent && !server->deaf) {
        server->deaf = true;
        (void)shutdown(server->fd, SHUT_WR);
    }
}

/* -- after the server's first byte -------------------------------------------------------------------------------- */

/* Returns how many bytes are done with. A side that has gone takes all: a server may still have sent a last error. */
static size_t side_send(struct side *side, const uint8_t *bytes, size_t length)
{
    const ssize_t sent = side->deaf ? (ssize_t)length : send(side->fd, bytes, length, MSG_NOSIGNAL);

    side->deaf = side->deaf || (sent < 0 && !side_would_block());
    return side->deaf ? length : sent < 0 ? 0 : (size_t)sent;
}

static void side_pass(struct side *to, const uint8_t *bytes, size_t length)
{
    const size_t sent = side_send(to, bytes, length);

    if (sent == length)
        return;
    buf_put(&to->pending, bytes + sent, length - sent);
    if (to->pending.failed)
        abort();
}

static void side_flush(struct side *side)
{
    side->taken += side_send(side, side->pending.bytes + side->taken, side->pending.length - side->taken);
    if (side->taken < side->pending.length)
        return;
    buf_release(&side->pending);
    side->taken = 0;
}

static void session_relay(struct session *session, struct side *side, int events)
{
    struct side *other = side == session->client ? session->server : session->client;
    bool broken = false;

    if (events & UV_WRITABLE && side->pending.length > 0)
        side_flush(side);
    if (events & UV_READABLE && other->pending.length == 0) {
        const ssize_t length = recv(side->fd, chunk, sizeof chunk, 0);
        broken = length < 0 && !side_would_block();
        side->ended = length == 0 || broken;
        if (length > 0)
            side_pass(other, chunk, (size_t)length);
        if (length > 0 && session->reads)
            relay_note_asking(session, side == session->client);
    }
    if (broken || session->server->ended || session->client->deaf)
        relay_take(session, SESSION_OVER);
    else
        session_watch(session);
}

/* -- before it ---------------------------------------------------------------------------------------------------- */

/* A socket that is still connecting takes nothing, and one that has failed returns that error. */
void session_open(struct session *session)
{
    struct side *server = session->server;
    const ssize_t sent =
        send(server->fd, session->opening.bytes + server->taken, session->opening.length - server->taken, MSG_NOSIGNAL);

    if (sent < 0 && !side_would_block()) {
        relay_take(session, session->connected ? SESSION_RESET : SESSION_REFUSED);
        return;
    }
    if (sent > 0 && !session->connected) {
        session->connected = true;
        relay_take(session, SESSION_CONNECTED);
    }
    server->taken += sent > 0 ? (size_t)sent : 0;
    session_watch(session);
}

static void session_read_opening(struct session *session)
{
    const size_t room = OPENING_BYTES_MAX - session->opening.length;
    const ssize_t length = room > 0 ? recv(session->client->fd, chunk, room, 0) : 0;

    if ((length < 0 && !side_would_block()) || (length == 0 && (session->opening.length == 0 || room == 0))) {
        relay_take(session, SESSION_OVER);
        return;
    }
    session->client->ended = length == 0;
    session->opening.max = OPENING_BYTES_MAX;
    if (length > 0)
        buf_put(&session->opening, chunk, (size_t)length);
    if (session->opening.failed)
        abort();
    session_watch(session);
    if (length > 0 && session->server)
        session_open(session);
    else if (length > 0)
        relay_take(session, SESSION_SPOKE);
}

static void session_read_answer(struct session *session)
{
    struct side *server = session->server;
    const ssize_t length = recv(server->fd, chunk, sizeof chunk, 0);

    if (length < 0 && side_would_block()) {
        session_watch(session);
        return;
    }
    if (length <= 0) {
        relay_take(session, length == 0 ? SESSION_DISMISSED : SESSION_RESET);
        return;
    }
    const size_t sent = server->taken;
    server->taken = 0;
    session->answered = true;
    side_pass(session->client, chunk, (size_t)length);
    if (sent < session->opening.length)
        side_pass(server, session->opening.bytes + sent, session->opening.length - sent);
    buf_release(&session->opening);
    session_watch(session);
    relay_take(session, SESSION_ANSWERED);
}

static void side_ready(uv_poll_t *poll, int status, int events)
{
    struct side *side = poll->data;
    struct session *session = side->session;

    /* libuv stops watching a socket with an error. Bytes that came before it can still be read. */
    if (status < 0) {
        events = side->events;
        side->events = 0;
    }
    if (session->answered)
        session_relay(session, side, events);
    else if (side == session->client)
        session_read_opening(session);
    else if (events & UV_READABLE)
        session_read_answer(session);
    else
        session_open(session);
}
