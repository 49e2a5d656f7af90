/*
 * lock_look.h - finds the head of a queue for locks (core/problems/lock_queue.h).
 *
 * It borrows the probe's session, because the queue may have taken all other connections. The status query only counts
 * the sessions that wait, so nothing is asked while there is no queue.
 */
#ifndef RAFTMGR_PG_STATUS_LOCK_LOOK_H
#define RAFTMGR_PG_STATUS_LOCK_LOOK_H

#include "pg/status/probe.h"

/* Call it after each status query. Forgets a queue that has ended. */
void lock_look_follow_status(struct probe *probe);
/* Returns the statement if a look is due, or NULL. Its answer goes to probe.guest_answered. */
const char *lock_look_ask(struct probe *probe);

#endif
