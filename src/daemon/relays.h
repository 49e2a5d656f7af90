/*
 * relays.h - streams between the workers of two data nodes, over the members' port.
 *
 * The daemon only copies bytes (net_relay()), and knows nothing of their meaning. For a call from another node it
 * starts raftmgr-worker with the task SEND, which has the stream as its standard input.
 */
#ifndef RAFTMGR_DAEMON_RELAYS_H
#define RAFTMGR_DAEMON_RELAYS_H

#include "daemon/membership/addresses.h"
#include "member/manager.h"

struct relays {
    /* Set before relays_open(). */
    const struct settings *settings;
    const char *config_path;
    const struct manager *manager;
    const struct addresses *addresses;
    struct net *net;

    int listener;
    uv_poll_t poll;                    /* its `data` is set while it is open */
    uv_process_t senders[MEMBERS_MAX]; /* likewise */
};

/* Listens for local processes, on a data node. Failovers do not need this, so a failure is only logged. */
void relays_open(struct relays *relays, uv_loop_t *loop);
/* Also accepts one that was never opened. */
void relays_close(struct relays *relays);

/* A member asks for a stream. False: it gets none, and ret_reason says why. */
bool relays_admit(const struct relays *relays, const struct net_hello *hello, char *ret_reason, size_t size);
/* Takes the stream of a member that was admitted. */
void relays_serve(struct relays *relays, int fd);

#endif
