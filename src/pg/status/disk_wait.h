/*
 * disk_wait.h - finds a server process that waits for a disk and does not get on.
 *
 * While a server shuts down, or refuses logins, no commit can be tested. Then this is the only sign of a disk that
 * hangs. The kernel counts how often a process has gone to sleep. As long as a process in uninterruptible sleep has the
 * same count, it is in one and the same wait. A disk that is slow but works ends each wait, and the count changes.
 */
#ifndef RAFTMGR_PG_STATUS_DISK_WAIT_H
#define RAFTMGR_PG_STATUS_DISK_WAIT_H

#include <sys/types.h>

#include "base/base.h"

struct disk_wait {
    pid_t pid; /* 0: no process waits */
    uint64_t sleeps;
    int64_t since_us;
};

struct process_state {
    char letter; /* as ps shows it */
    pid_t parent;
    uint64_t sleeps;
};

/* False: the process is gone. */
bool disk_wait_read_state(pid_t pid, struct process_state *ret);
/* Looks at the children of the postmaster again. */
void disk_wait_look(struct disk_wait *wait, pid_t postmaster, int64_t now_us);

#endif
