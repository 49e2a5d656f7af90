/*
 * pooler.h - the PgBouncer in front of the proxy: its configuration, and its pause during a planned stop.
 *
 * It connects to the proxy's address for writes, and so never needs another file. Nor does it need KILL after a
 * failover, which crashes most of its releases, because the proxy closes the old sessions. Its console is reached by a
 * Unix socket as the same user, which needs no password.
 */
#ifndef RAFTMGR_PROXY_POOLER_H
#define RAFTMGR_PROXY_POOLER_H

#include <uv.h>

#include "proxy/config.h"

/* The owner fills in the first four fields, which are borrowed. */
struct local_pooler {
    uv_loop_t *loop;
    const struct proxy_config *config;
    void (*changed)(void *ctx); /* a command has ended */
    void *ctx;
    uint64_t drained; /* the stop for which its transactions have ended, or have had their time */
    bool paused;      /* perhaps, by this proxy */
    uint64_t next_ms;
    char problem[TEXT_SIZE]; /* as last logged */
    bool busy;               /* the thread has the rest */
    uv_work_t work;
    uint64_t pausing; /* the stop for which the thread pauses it; 0: it resumes */
    uint32_t limit_ms;
    bool still_paused;
    char failure[TEXT_SIZE];
};

/* Writes PgBouncer's configuration, and becomes that program. Returns only an error. */
int pooler_execute(const struct proxy_config *config, struct err *err);

/* Finds out whether an earlier run has left a pause behind. */
void pooler_open(struct local_pooler *pooler);
/* Keeps PgBouncer paused as long as there is a hold. Returns whether its transactions are still ending. */
bool pooler_turn(struct local_pooler *pooler, const struct proxy_claim *hold);

#endif
