/*
 * other.h - finds a running guard without its lock.
 *
 * guard.lock is in the runtime directory. An operator, or a boot script that cleans /run, may remove that directory
 * under a running guard. A second guard with its own page would then start beside the first. The deadline of the first
 * guard would no longer be renewed, and it would stop a PostgreSQL that holds a lease. So the daemon starts a guard
 * only after a search of /proc has found none.
 */
#ifndef RAFTMGR_GUARD_OTHER_H
#define RAFTMGR_GUARD_OTHER_H

#include <sys/types.h>

/*
 * The process number of another guard of this data directory, never the caller's or `except`; 0 if there is none.
 * A guard is recognised by its name, its owner (root, or the caller's user) and the data directory in its arguments.
 * The directories are compared by device and inode if both can be read, and otherwise as text. Guards in another PID
 * namespace are not found, but they cannot see PostgreSQL processes of this namespace either.
 */
pid_t other_guard(const char *data_directory, pid_t except);

#endif
