/*
 * instance.h - finds the processes of one PostgreSQL instance in /proc.
 *
 * A process belongs to the instance when its executable is a PostgreSQL server and its working directory is the data
 * directory (same device and inode, or that path after it was deleted). This finds the orphans of a dead postmaster
 * too, which continue to commit (R40). It leaves out other programs that only have this working directory. Zombies do
 * not count. A process that the guard may not inspect can still belong to the instance: doubt.h. Nothing here
 * allocates. Finding and signalling do not touch a disk, so a dead disk cannot delay the guard. Only
 * instance_postmaster_pid reads a file.
 *
 * Each signal goes through a pidfd. The process is checked again after the pidfd was opened, so a signal never reaches
 * a later process with the same number.
 */
#ifndef RAFTMGR_GUARD_INSTANCE_H
#define RAFTMGR_GUARD_INSTANCE_H

#include <sys/types.h>

#include "base/err.h"

struct instance {
    const char *data_directory; /* borrowed */
    int proc_fd;                /* /proc, opened once */
    bool open;
};

enum instance_whom {
    INSTANCE_ALL,
    INSTANCE_HEADS,   /* processes whose parent is not of the instance: the postmaster, or the orphans of a dead one */
    INSTANCE_CLIENTS, /* sessions that instance_title_is_client() accepts, and the workers of subscriptions */
    INSTANCE_WALSENDERS,
    INSTANCE_ARCHIVER,
};

/* Opens /proc for an instance that need not exist. data_directory must outlive it. */
int instance_open(struct instance *instance, const char *data_directory, struct err *err);
/* Accepts zeroed storage. */
void instance_release(struct instance *instance);

/* The number of processes of the instance, or a negative error code (ERR_SYSTEM: /proc could not be read). */
int instance_count(struct instance *instance, struct err *err);

/* Like instance_count(), but returns 1 as soon as it has found a process. When a postmaster has died, hundreds of its
 * sessions compete for the processors, and counting them all would delay the failover. */
int instance_has_any(struct instance *instance, struct err *err);

/* Sends a signal. Returns the number of processes that the instance had at the check, signalled or not (0 = none
 * left), or a negative error code. *ret_sent (may be NULL) is the number of signals that were sent. New processes
 * may appear meanwhile: call until the result is 0. */
int instance_signal(struct instance *instance, enum instance_whom whom, int signal, int *ret_sent, struct err *err);

/* The process number in the first line of postmaster.pid, if that process belongs to the instance and is no
 * single-user server. Otherwise 0. */
pid_t instance_postmaster_pid(struct instance *instance);

/* The title of a process that serves a client, and is neither a walsender nor idle in a transaction. Such a session
 * has work to lose, and learns all at its next statement. */
bool instance_title_is_client(const char *title);

/* True when this process belongs to the instance. */
bool instance_has(struct instance *instance, pid_t pid);

#endif
