/*
 * listening.h - a server that runs, but that no client reaches at the address of its `conninfo`.
 *
 * PostgreSQL opens its sockets once, and only warns of an address that the host does not have yet. So it is restarted
 * when the address is there. If that does not help, or the address stays away, a primary asks to be replaced. The
 * restart is tried once until the server has listened again. node/state/service.h has the remedies.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_LISTENING_H
#define RAFTMGR_CORE_NODE_STATE_LISTENING_H

#include "core/server/pg_status.h"

struct listening_memory {
    enum listening last;  /* the newest finding, also of an earlier server */
    int64_t since_us;     /* since when the running server is not reached in this way; 0: it is, or nobody knows */
    bool restarted;       /* the server has ended since the host has had the address */
    int64_t unreached_us; /* since when raftmgrd's new connections do not reach its own primary; 0: they do */
    bool unreached_long;  /* the standbys have tried their own servers since */
};

#endif
