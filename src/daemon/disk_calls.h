/*
 * disk_calls.h - the lease goes on while the daemon waits for a slow disk.
 *
 * The daemon has one thread, and writes its small files, and libraft its term and vote, with a sync. One slow sync
 * would outlast failure_timeout and the lease. So another thread does the write. If that takes long, this one exchanges
 * reports and renewals meanwhile, and decides nothing. It does so for a limited time: a host whose disk is dead must
 * fall silent, so that it is replaced.
 */
#ifndef RAFTMGR_DAEMON_DISK_CALLS_H
#define RAFTMGR_DAEMON_DISK_CALLS_H

#include "daemon/daemon.h"

/* From now on, the blocking calls of this thread (base/blocking.h) are run that way. */
void disk_calls_begin(struct daemon *daemon);
/* Messages are being delivered in the middle of other work. */
bool disk_calls_are_waiting(void);

#endif
