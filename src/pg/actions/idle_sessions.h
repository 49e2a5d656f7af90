/*
 * idle_sessions.h - ends the idle sessions of a primary just before its shutdown, while the others still write.
 *
 * The shutdown checkpoint begins only when the last session has ended, and each needs a millisecond or two of a
 * processor for that. An idle client gets the same error as from the shutdown, a moment earlier. Nothing calls
 * the switchover off any more by then. Clients that a pooler holds would wait for this too, so it is left out for them.
 */
#ifndef RAFTMGR_PG_ACTIONS_IDLE_SESSIONS_H
#define RAFTMGR_PG_ACTIONS_IDLE_SESSIONS_H

#include "pg/actions/short_sessions.h"

#define IDLE_SESSIONS_AT_ONCE 16 /* more would take the processors from the sessions that write */

/* It has to be the first field of the action's state. */
struct idle_sessions {
    struct short_sessions before; /* of the step before */
    int64_t took_us;              /* to end them */
    size_t count;
    pid_t ending[IDLE_SESSIONS_AT_ONCE];
};

/* The server is handed over, and has so many sessions that this is worth a login. */
bool idle_sessions_may_be_many(const struct action *action);
/* The step never fails, and has a time limit of its own. */
int idle_sessions_end(struct action *action, struct err *err);

/* No client is held, and both steps have taken long enough for the other sessions to change many pages, which the
 * shutdown would have to write. */
bool idle_sessions_took_long(const struct action *action);
/* Writes those pages by a checkpoint, while clients still commit. This step never fails either, and has a limit. */
int idle_sessions_checkpoint(struct action *action, struct err *err);

#endif
