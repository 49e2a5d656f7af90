/*
 * disk_calls.h - the lease goes on while the daemon waits for a slow or frozen disk.
 *
 * The daemon's loop reads and writes small files, and libraft its term and vote. One slow call would outlast
 * failure_timeout and the lease. So while such a call lasts, a second thread, the deputy, exchanges reports and
 * renewals, and answers status requests and health checks. It decides nothing. A lock lets only one of the two touch
 * the daemon. The deputy gives up after stall_timeout: a host whose disk is dead must be replaced (manager_keep_up()).
 */
#ifndef RAFTMGR_DAEMON_DISK_CALLS_H
#define RAFTMGR_DAEMON_DISK_CALLS_H

#include "daemon/daemon.h"

/* From now on, the blocking calls of this thread (base/blocking.h) are run that way. Without a thread they only wait.
 */
void disk_calls_begin(struct daemon *daemon);
/* Messages are being delivered in the middle of other work. */
bool disk_calls_are_waiting(void);
/* The loop is within a blocking call. Any thread may ask. */
bool disk_calls_hold_loop(void);

#endif
