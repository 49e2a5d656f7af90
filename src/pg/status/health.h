/* health.h - does the server hang? Two tests, which a healthy server passes whatever its users do. */
#ifndef RAFTMGR_PG_STATUS_HEALTH_H
#define RAFTMGR_PG_STATUS_HEALTH_H

#include "pg/status/probe.h"

/* Asks the postmaster for a sign of life when that is due. A test of a commit follows its answer. */
void health_greet(struct probe *probe, int64_t now_us);
/* Asks the postmaster for an answer at once, unless it is being asked already. */
void health_greet_now(struct probe *probe, int64_t now_us);
/* Returns whether the postmaster has handled all signals that were sent before this call. False if that is unknown. */
bool health_postmaster_is_idle(const struct probe *probe);
/* Tests whether a commit returns. If the session is busy, the test follows as soon as it is free. */
void health_test_commit(struct probe *probe);
/*
 * Reports a commit or a disk that hangs as soon as it has taken too long. Returns when to look again, in ms: after
 * every_ms at the latest.
 */
unsigned health_watch(struct probe *probe, int64_t now_us, unsigned every_ms);
/* A synchronous standby had not confirmed all WAL in the status `before`, and has not replied since. */
bool health_standby_is_silent(const struct pg_status *before, const struct status_answer *now);

/* Sets status.hung by the last tests. */
void health_judge(struct probe *probe);
/*
 * Sets status.commit_refused, write_failed and no_xids by the SQLSTATE of the tested commit, "" if it worked. Only a
 * fault of this host counts as a failure. Another host would refuse the commit for any other reason too, or the reason
 * has gone already, as when an operator cancels all queries.
 */
void health_judge_commit(struct pg_status *status, const char *sqlstate);
/* The server has ended. */
void health_forget(struct probe *probe);

/* Another session holds a lock that the statement needed. This says nothing about the server. */
bool health_met_lock(const struct conn_answer *answer);
/* Returns whether the open session works, and the last login, greeting and commit have succeeded in their usual time.
 */
bool health_is_calm(const struct probe *probe);

#endif
