/* listeners.c - see listeners.h. */
#include "proxy/listeners.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "proxy/sockets.h"

#define ACCEPTS_AT_ONCE 64

static void listeners_add(struct listeners *listeners, const struct config_addresses *addresses, bool reads,
                          struct relay *relay)
{
    for (uint32_t i = 0; i < addresses->count; i++) {
        struct listener *listener = &listeners->rows[listeners->count++];
        *listener = (struct listener){ .reads = reads, .fd = -1, .relay = relay };
        (void)text_copy(listener->address, sizeof listener->address, addresses->at[i]);
    }
}

void listeners_plan(struct listeners *listeners, const struct proxy_config *config, struct relay *relay)
{
    listeners_add(listeners, &config->write_listen, false, relay);
    listeners_add(listeners, &config->read_listen, true, relay);
}

void listeners_inherit(struct listeners *listeners, const char *address, int fd)
{
    for (struct listener *listener = listeners->rows; listener < listeners->rows + listeners->count; listener++) {
        if (listener->fd < 0 && strcmp(listener->address, address) == 0) {
            listener->fd = fd;
            return;
        }
    }
    (void)close(fd);
}

static void listener_ready(uv_poll_t *poll, int status, int events)
{
    const struct listener *listener = poll->data;

    (void)status;
    (void)events;
    for (unsigned i = 0; i < ACCEPTS_AT_ONCE; i++) {
        const int fd = accept4(listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0)
            return;
        (void)relay_add(listener->relay, fd, listener->reads);
    }
}

/* At a boot, the proxy may start before /tmp is mounted or emptied. Either leaves a Unix socket without its name. */
static bool listener_is_nameless(const struct listener *listener)
{
    return listener->poll.data && listener->address[0] == '/' && access(listener->address, F_OK) < 0 && errno == ENOENT;
}

/* The new socket takes the number of the old one, which libuv keeps. */
static int listener_renew(struct listener *listener, struct err *err)
{
    AUTO_FD fd = sockets_listen(listener->address, err);

    if (fd < 0)
        return fd;
    listener_ready(&listener->poll, 0, UV_READABLE);
    (void)uv_poll_stop(&listener->poll);
    (void)dup3(fd, listener->fd, O_CLOEXEC);
    (void)uv_poll_start(&listener->poll, UV_READABLE, listener_ready);
    return 0;
}

int listeners_open(struct listeners *listeners, struct err *err)
{
    int failed = 0;

    for (struct listener *listener = listeners->rows; listener < listeners->rows + listeners->count; listener++) {
        if (listener_is_nameless(listener)) {
            const int renewed = listener_renew(listener, failed ? NULL : err);
            failed = failed ? failed : renewed;
        }
        const int fd = listener->fd >= 0 ? listener->fd : sockets_listen(listener->address, failed ? NULL : err);
        failed = failed || fd >= 0 ? failed : fd;
        if (fd < 0 || listener->poll.data)
            continue;
        listener->fd = fd;
        if (uv_poll_init(listener->relay->servers->loop, &listener->poll, fd) < 0)
            return err_set(err, ERR_SYSTEM, "could not watch the socket that listens on '%s'", listener->address);
        listener->poll.data = listener;
        (void)uv_poll_start(&listener->poll, UV_READABLE, listener_ready);
    }
    return failed;
}
