/* candidate.h - runs the candidate as a standby that no application reaches. */
#ifndef RAFTMGR_WORKER_CANDIDATE_H
#define RAFTMGR_WORKER_CANDIDATE_H

#include "worker/places.h"

/*
 * Starts it, unless it runs, and waits until it accepts connections, with progress. `lines`: more lines of settings,
 * such as a recovery target; may be NULL. They stay for later starts until the next call, also for `rmctl --look`,
 * which starts a candidate that does not run. If the server ends, the error has the reason from its log.
 */
int candidate_start(struct work *work, const struct places *places, const char *lines, struct err *err);
/* A fast shutdown, if it runs. No process is left. */
int candidate_stop(struct work *work, const struct places *places, struct err *err);
bool candidate_runs(const struct places *places);

/* For a login as a superuser to the running candidate, without a password. Size CONNINFO_SIZE. */
int candidate_conninfo(const struct work *work, const struct places *places, char *ret_conninfo, struct err *err);

/*
 * Starts it without any source of WAL, and gives where its WAL ends. Makes the physical slots of order.slots and those
 * that the present directory has, and stops it, so that its next start is short.
 */
int candidate_prove(struct work *work, const struct places *places, struct wal_point *ret_end, struct err *err);

#endif
