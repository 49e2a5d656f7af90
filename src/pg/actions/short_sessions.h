/*
 * short_sessions.h - lets young sessions and transactions end before a planned stop of the primary.
 * core/server/short_work.h decides which.
 *
 * Sessions are found among the postmaster's children, because pg_stat_activity lacks those that are logging in. So they
 * are also waited for when clients have taken every connection. Only the server knows the age of a transaction.
 */
#ifndef RAFTMGR_PG_ACTIONS_SHORT_SESSIONS_H
#define RAFTMGR_PG_ACTIONS_SHORT_SESSIONS_H

#include "pg/actions/action.h"

/* It has to be at the beginning of the action's state, whose release frees `young`. */
struct short_sessions {
    struct buf young; /* of struct young_session */
    int64_t since_us; /* work that begins later does not count */
    int64_t took_us;
};

bool short_sessions_may_end(const struct action *action);
/* The step never fails, and has a time limit of its own. */
int short_sessions_await(struct action *action, struct err *err);

#endif
