/* listeners.h - the addresses on which the proxy accepts clients. */
#ifndef RAFTMGR_PROXY_LISTENERS_H
#define RAFTMGR_PROXY_LISTENERS_H

#include "proxy/config.h"
#include "proxy/relay.h"

struct listener {
    char address[ADDRESS_SIZE];
    bool reads;
    int fd; /* -1: it is not open */
    uv_poll_t poll;
    struct relay *relay;
};

struct listeners {
    uint32_t count;
    struct listener rows[2 * CONFIG_LISTENS_MAX];
};

void listeners_plan(struct listeners *listeners, const struct proxy_config *config, struct relay *relay);
/* Takes a socket of the proxy's last run, or closes it if the configuration has its address no more. */
void listeners_inherit(struct listeners *listeners, const char *address, int fd);
/* Opens those that are missing or have lost their file, and accepts clients on all. Returns the first error. */
int listeners_open(struct listeners *listeners, struct err *err);

#endif
