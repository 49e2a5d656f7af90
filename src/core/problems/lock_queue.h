/*
 * lock_queue.h - sessions that have long waited for locks on tables or rows, and who holds them up.
 *
 * Any user can cause such a queue, so by itself it is only a note. It has numbers alone, and no text of a client.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_LOCK_QUEUE_H
#define RAFTMGR_CORE_PROBLEMS_LOCK_QUEUE_H

#include "core/types.h"

#define LOCK_QUEUE_WAITERS_MIN 3 /* one or two are jobs that take turns */
#define LOCK_QUEUE_HOLDERS_MAX 8

/* Of several holders, the highest kind counts. pg/status/lock_look.c has the numbers in its query. */
enum lock_holder {
    LOCK_HOLDER_IDLE = 0, /* a session that runs no statement */
    LOCK_HOLDER_ACTIVE = 1,
    LOCK_HOLDER_PREPARED = 2,
    LOCK_HOLDER_COMMIT = 3, /* it waits for a standby, and its end would show rows that none has confirmed */
    LOCK_HOLDER_REPLAY = 4,
};

struct lock_queue {
    uint32_t waiting; /* 0: there is no queue */
    uint32_t clients; /* all sessions of the server */
    enum lock_holder holder;
    uint32_t holder_count; /* the processes at its head, which wait for no lock themselves */
    int32_t pids[LOCK_QUEUE_HOLDERS_MAX];
    int64_t age_s; /* of their oldest transaction */
};

/* Most sessions are in the queue, so more connections would only make it longer. */
bool lock_queue_fills_server(const struct lock_queue *queue);
/* Writes who waits behind whom, with the statement that ends the wait if there is one. */
void lock_queue_describe(const struct lock_queue *queue, char ret_text[TEXT_SIZE]);

#endif
