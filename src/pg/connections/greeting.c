/*
 * greeting.c - an SSLRequest to the postmaster. See greeting.h.
 *
 * It goes through the server's Unix socket where there is one. There the server always answers "no", so neither side
 * begins with TLS, and the server logs nothing when the connection ends. The socket's file may have been deleted, while
 * clients still come in over TCP. So a refused attempt is followed by one at another address.
 */
#include "pg/connections/greeting.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "pg/connections/postmaster.h"

#define AGAIN_MS 50 /* after a refused attempt: the queue of new connections may be full for a moment */
#define CONNECT_AGAIN_MS 250
#define HELD_BACK_MS 100 /* Linux holds the last packet of a handshake back for 200 ms */

/* The length of the message, and the code of an SSLRequest (PostgreSQL's manual, "Message Formats"). */
static const unsigned char ssl_request[] = { 0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f };

union greeting_address {
    struct sockaddr any;
    struct sockaddr_un local;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* Where the server may listen, in the order in which it is tried. */
enum greeting_place {
    PLACE_SOCKET,
    PLACE_LISTENS, /* the first of listen_addresses */
    PLACE_CONNINFO,
    PLACES
};

struct greeting {
    struct pool *pool;
    const char *data_directory;
    const char *hostaddr;
    uint16_t port; /* not 0: only hostaddr is tried, with this port */
    unsigned tries;
    uv_timer_t timer;
    uv_poll_t *poll; /* NULL: no connection */
    int fd;
    bool sent;
    bool only_connects;
    bool prevented;
    int64_t connected_at_us; /* when the present attempt began */
    int64_t end_at_us;
    greeting_ended_fn ended;
    void *ctx;
};

static void greeting_poll_closed(uv_handle_t *handle)
{
    free(handle);
}

static void greeting_hang_up(struct greeting *greeting)
{
    if (!greeting->poll)
        return;
    (void)uv_poll_stop(greeting->poll);
    uv_close((uv_handle_t *)greeting->poll, greeting_poll_closed);
    (void)close(greeting->fd);
    greeting->poll = NULL;
}

static void greeting_end(struct greeting *greeting, bool answered)
{
    greeting_ended_fn ended = greeting->ended;

    greeting_hang_up(greeting);
    (void)uv_timer_stop(&greeting->timer);
    greeting->ended = NULL;
    ended(greeting->ctx, answered);
}

/* 0: the server has no Unix socket. */
static socklen_t greeting_socket_address(const struct postmaster_file *file, union greeting_address *ret)
{
    int length =
        snprintf(ret->local.sun_path, sizeof ret->local.sun_path, "%s/.s.PGSQL.%u", file->socket_directory, file->port);

    ret->local.sun_family = AF_UNIX;
    return file->socket_directory[0] && (size_t)length < sizeof ret->local.sun_path ? sizeof ret->local : 0;
}

/* 0: it is no numeric address. */
static socklen_t greeting_tcp_address(const char *number, uint16_t port, union greeting_address *ret)
{
    if (inet_pton(AF_INET6, number, &ret->v6.sin6_addr) == 1) {
        ret->v6.sin6_family = AF_INET6;
        ret->v6.sin6_port = htons(port);
        return sizeof ret->v6;
    }
    ret->v4.sin_family = AF_INET;
    ret->v4.sin_port = htons(port);
    return inet_pton(AF_INET, number, &ret->v4.sin_addr) == 1 ? sizeof ret->v4 : 0;
}

/* 0: the server does not listen there. */
static socklen_t greeting_find_server(const struct greeting *greeting, enum greeting_place place,
                                      union greeting_address *ret)
{
    struct postmaster_file file;

    memset(ret, 0, sizeof *ret);
    if (greeting->port != 0)
        return greeting_tcp_address(greeting->hostaddr, greeting->port, ret);
    if (!postmaster_read(greeting->data_directory, &file))
        return 0;
    if (place == PLACE_SOCKET)
        return greeting_socket_address(&file, ret);
    if (!file.listen_address[0])
        return 0;
    if (place == PLACE_CONNINFO)
        return greeting_tcp_address(greeting->hostaddr, file.port, ret);
    return greeting_tcp_address(strcmp(file.listen_address, "*") == 0 ? "127.0.0.1" : file.listen_address, file.port,
                                ret);
}

/*
 * Ends a trial with a reset in place of the handshake's last packet, as the checks of HAProxy do. The server then never
 * accepts the connection, and starts no process. If that packet may have left, a reset would be logged as an error.
 */
static void greeting_withdraw(const struct greeting *greeting)
{
    const struct linger reset = { .l_onoff = 1 };

    if (clock_boot_us() - greeting->connected_at_us < HELD_BACK_MS * INT64_C(1000))
        (void)setsockopt(greeting->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

static void greeting_polled(uv_poll_t *poll, int status, int events)
{
    struct greeting *greeting = poll->data;
    char answer;

    if (status < 0) {
        greeting_hang_up(greeting);
    } else if (greeting->only_connects) {
        greeting_withdraw(greeting);
        greeting_end(greeting, true);
    } else if (!greeting->sent) {
        greeting->sent = send(greeting->fd, ssl_request, sizeof ssl_request, MSG_NOSIGNAL) == sizeof ssl_request;
        if (!greeting->sent || uv_poll_start(poll, UV_READABLE, greeting_polled) != 0)
            greeting_hang_up(greeting);
    } else if (events & UV_READABLE) {
        if (recv(greeting->fd, &answer, 1, 0) == 1)
            greeting_end(greeting, true);
        else
            greeting_hang_up(greeting);
    }
}

static void greeting_connect(struct greeting *greeting, enum greeting_place place)
{
    union greeting_address address;
    socklen_t size = greeting_find_server(greeting, place, &address);
    uv_poll_t *poll = calloc(1, sizeof *poll);
    int fd = size ? socket(address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;

    greeting->connected_at_us = clock_boot_us();
    if (greeting->only_connects)
        (void)setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){ 0 }, sizeof(int));
    if (!poll || fd < 0 || (connect(fd, &address.any, size) < 0 && errno != EINPROGRESS) ||
        uv_poll_init(greeting->pool->loop, poll, fd) != 0) {
        free(poll);
        if (fd >= 0)
            (void)close(fd);
        return;
    }
    poll->data = greeting;
    greeting->poll = poll;
    greeting->fd = fd;
    greeting->sent = false;
    if (uv_poll_start(poll, UV_WRITABLE, greeting_polled) != 0)
        greeting_hang_up(greeting);
}

static bool greeting_lacks_socket(void)
{
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return err_is_shortage(errno);
    (void)close(fd);
    return false;
}

static void greeting_timer_fired(uv_timer_t *timer)
{
    struct greeting *greeting = timer->data;

    if (clock_boot_us() >= greeting->end_at_us) {
        greeting->prevented = !greeting->poll && greeting_lacks_socket();
        greeting_end(greeting, false);
        return;
    }
    for (unsigned i = 0; i < PLACES && !greeting->poll; i++)
        greeting_connect(greeting, greeting->tries++ % PLACES);
}

struct greeting *greeting_begin(struct pool *pool, const char *data_directory, const char *hostaddr, int64_t timeout_ms,
                                greeting_ended_fn ended, void *ctx)
{
    struct greeting *greeting = calloc(1, sizeof *greeting);

    assert(greeting && ended); /* out of memory: a crashed daemon is as safe as a slow one */
    greeting->pool = pool;
    greeting->data_directory = data_directory;
    greeting->hostaddr = hostaddr;
    greeting->end_at_us = clock_boot_us() + timeout_ms * 1000;
    greeting->ended = ended;
    greeting->ctx = ctx;
    pool_add(pool);
    (void)uv_timer_init(pool->loop, &greeting->timer);
    greeting->timer.data = greeting;
    (void)uv_timer_start(&greeting->timer, greeting_timer_fired, 0, AGAIN_MS);
    return greeting;
}

struct greeting *greeting_begin_at(struct pool *pool, const char *hostaddr, uint16_t port, int64_t timeout_ms,
                                   greeting_ended_fn ended, void *ctx)
{
    struct greeting *greeting = greeting_begin(pool, "", hostaddr, timeout_ms, ended, ctx);

    greeting->port = port;
    return greeting;
}

void greeting_only_connect(struct greeting *greeting)
{
    greeting->only_connects = true;
    uv_timer_set_repeat(&greeting->timer, CONNECT_AGAIN_MS);
}

bool greeting_was_prevented(const struct greeting *greeting)
{
    return greeting->prevented;
}

static void greeting_timer_closed(uv_handle_t *handle)
{
    struct greeting *greeting = handle->data;
    struct pool *pool = greeting->pool;

    free(greeting);
    pool_remove(pool);
}

void greeting_drop(struct greeting *greeting)
{
    if (!greeting)
        return;
    greeting_hang_up(greeting);
    (void)uv_timer_stop(&greeting->timer);
    uv_close((uv_handle_t *)&greeting->timer, greeting_timer_closed);
}
