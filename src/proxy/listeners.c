/* listeners.c - see listeners.h. */
#include "proxy/listeners.h"

#include <unistd.h>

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

int listeners_open(struct listeners *listeners, struct err *err)
{
    int failed = 0;

    for (struct listener *listener = listeners->rows; listener < listeners->rows + listeners->count; listener++) {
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
