/*
 * listening.h - a server that runs, but that no client reaches at the address of its `conninfo`.
 *
 * PostgreSQL opens its sockets once, and only warns of an address that the host does not have yet. So it is restarted
 * when the address is there. If that does not help, or the address stays away, a primary asks to be replaced. Each
 * remedy is tried once until the server has listened again, so neither restarts nor failovers go round in a circle.
 */
#ifndef RAFTMGR_CORE_NODE_LISTENING_H
#define RAFTMGR_CORE_NODE_LISTENING_H

#include "core/instance.h"

struct node_view;

struct listening_memory {
    enum listening last;      /* the newest finding, also of an earlier server */
    int64_t since_us;         /* since when the running server is not reached in this way; 0: it is, or nobody knows */
    bool restarted;           /* the server has ended since the host has had the address */
    struct token asked_under; /* under which this primary has asked to be replaced; 0: it has not */
};

/* Takes in a status query. ended: the server of the status before has ended. */
void listening_observe(struct node_view *view, const struct pg_status *seen, bool ended, int64_t now_us);

/* Why no client reaches the running server: LISTENING_NOT or LISTENING_NO_ADDRESS. Otherwise LISTENING_UNKNOWN. */
enum listening listening_fault(const struct listening_memory *memory);

#endif
