/*
 * stale_locks.h - removes lock files that a crash has left, and with which PostgreSQL would never start.
 *
 * Such a file is empty, or it names a process number that another process has by now.
 */
#ifndef RAFTMGR_PG_ACTIONS_STALE_LOCKS_H
#define RAFTMGR_PG_ACTIONS_STALE_LOCKS_H

#include "pg/actions/action.h"

/* Removes postmaster.pid, unless it may be of a process of this instance. */
int stale_locks_remove_pid_file(struct action *action, struct err *err);

/* After a start that failed for this reason: removes the lock file of a socket that the reason names, if it is this
 * instance's or nobody's. True when it has. */
bool stale_locks_remove_named(const char *data_directory, const char *reason);

#endif
