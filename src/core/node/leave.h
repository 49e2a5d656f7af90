/*
 * leave.h - the primary's daemon ends in good order, and its successor gets time to start (G1.10).
 *
 * The daemon first raises lease_max through the log. Then it takes one long lease, gives the guard that deadline, and
 * ends. Its successor takes an ordinary lease, moves the deadline back, and lowers lease_max again.
 *
 * Format 1 has no command that raises lease_max alone. There the daemon raises lease_ttl and sets it back at once.
 */
#ifndef RAFTMGR_CORE_NODE_LEAVE_H
#define RAFTMGR_CORE_NODE_LEAVE_H

#include "core/log/command.h"

#define LEAVE_PATIENCE_US INT64_C(1500000) /* then the daemon ends with the lease that it has */

struct node_view;

struct leave {
    int64_t until_us;        /* the daemon ends then at the latest */
    uint32_t lease_ms;       /* the long lease that it wants; 0: none. It never wants a short one again */
    uint64_t policy_version; /* when it was told to end */
    uint64_t hello_at;       /* the cluster's version with the HELLO of this start */
    uint64_t raised_at;      /* format 1: the policy_version with which a daemon has raised lease_ttl, */
    uint32_t usual_ms;       /* and lease_ttl without that */
};

/* The daemon has been told to end, and the next one may take restart_ms to begin. */
void leave_begin(struct node_view *view, const struct cluster *cluster, uint32_t restart_ms, int64_t now_us);
/* A command has changed the state. NULL: a snapshot has. Call it after node_observe_state(). */
void leave_observe(struct node_view *view, const struct cluster *cluster, const struct command *command);
/* Returns whether the primary serves under a lease. Otherwise a long lease would only delay the failover. */
bool leave_is_worth_it(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* The daemon has its long lease, needs none, or cannot get one. */
bool leave_is_over(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* The length of the lease as reports name it. The leader must not take a daemon that ends for one with a short lease.
 */
int64_t leave_reported_length_us(const struct node_view *view);

#endif
