/*
 * preparation.h - what this node does before its server, the primary, stops. For a switchover the command pre_demote
 * runs first, and may refuse it. Then the clients are paused, also for a restart. Afterwards PgBouncers lead them to
 * the primary.
 */
#ifndef RAFTMGR_DAEMON_PREPARATION_H
#define RAFTMGR_DAEMON_PREPARATION_H

#include "daemon/hooks/poolers.h"

struct preparation;

/* settings and manager are borrowed, and may change. */
struct preparation *preparation_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                    struct crank *crank);

/* What the proxies are to do. */
struct client_hold {
    uint64_t stop;     /* a number of the stop for which new connections wait; 0: none */
    uint32_t pause_ms; /* the time for the transactions of a PgBouncer */
};

/* What they have done. */
struct client_holders {
    bool any, pooled; /* there is a proxy; one has a PgBouncer */
    uint64_t held;    /* the stop for which none is awaited any more */
};

/* Call after every turn of the manager. */
struct client_hold preparation_turn(struct preparation *preparation, struct client_holders proxies, int64_t now_us);

/* Accepts NULL. */
void preparation_close(struct preparation *preparation);

#endif
