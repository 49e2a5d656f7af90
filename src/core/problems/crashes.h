/*
 * crashes.h - remembers why a running server has ended, and notices that it keeps ending.
 *
 * A failover or a start repairs each crash within seconds, so the server's present state does not show them.
 * All of this only words messages.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_CRASHES_H
#define RAFTMGR_CORE_PROBLEMS_CRASHES_H

#include "core/types.h"

#define CRASH_REASON_SIZE 144
#define CRASH_NAMED "its PostgreSQL has stopped: " /* begins what a primary waits for, if the reason follows */

/* The last server that has accepted connections, and has then ended without a shutdown. */
struct crash {
    uint32_t no;                    /* counts such ends. 0: there was none */
    int64_t at_s;                   /* wall clock */
    char reason[CRASH_REASON_SIZE]; /* it has no text of a client, and may become more exact a moment later */
};

struct crashes {
    uint32_t seen_no;
    struct crash last;         /* that raftmgr has not caused */
    bool is_down;              /* no server has been started since */
    uint32_t count;            /* each of them came within an hour of the one before */
    int64_t first_us, last_us; /* of these */
};

struct problems;

/* Takes each status. by_raftmgr: an action or the guard may just have killed the server. runs: there is one. */
void crashes_observe(struct crashes *crashes, const struct crash *seen, bool by_raftmgr, bool runs, int64_t now_us);
void crashes_list_problems(const struct crashes *crashes, int64_t now_us, struct problems *problems);

static inline bool crash_is_named(const char *waiting)
{
    return strncmp(waiting, CRASH_NAMED, strlen(CRASH_NAMED)) == 0;
}

#endif
