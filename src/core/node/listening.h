/*
 * listening.h - a server that runs, but that no client reaches at the address of its `conninfo`.
 *
 * PostgreSQL opens its sockets once, and only warns of an address that the host does not have yet. So it is restarted
 * when the address is there. If that does not help, or the address stays away, a primary asks to be replaced. The
 * restart is tried once until the server has listened again. node/service.h has the remedies.
 */
#ifndef RAFTMGR_CORE_NODE_LISTENING_H
#define RAFTMGR_CORE_NODE_LISTENING_H

#include "core/log/cluster.h"
#include "core/pg_status.h"

struct node_view;
struct report;

struct listening_memory {
    enum listening last;  /* the newest finding, also of an earlier server */
    int64_t since_us;     /* since when the running server is not reached in this way; 0: it is, or nobody knows */
    bool restarted;       /* the server has ended since the host has had the address */
    int64_t unreached_us; /* since when raftmgrd's new connections do not reach its own primary; 0: they do */
    bool unreached_long;  /* the standbys have tried their own servers since */
};

/* Takes in a status query. ended: the server of the status before has ended. */
void listening_observe(struct node_view *view, const struct pg_status *seen, bool ended, int64_t now_us);

/* Returns whether this primary's host cannot connect to its own server, while that standby's host can. */
bool listening_fails_alone(const struct node_view *view, const struct report *standby);
/* Returns how many members cannot open a new connection to this primary's server; 0 if any other one can, or if
 * no standby is among them, because a witness needs no access. */
uint32_t listening_count_shut_out(const struct node_view *view);
/* Why no client reaches the running server: LISTENING_UNKNOWN if nothing is known against it. */
enum listening listening_fault(const struct listening_memory *memory);
/* The fault has lasted, and a restart may help; or none will. */
bool listening_needs_restart(const struct listening_memory *memory, const struct cluster *cluster, int64_t now_us);
bool listening_is_beyond_help(const struct listening_memory *memory, const struct cluster *cluster, int64_t now_us);

#endif
