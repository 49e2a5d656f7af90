/*
 * resident.h - keeps the daemon's code in memory.
 *
 * When memory is short, the kernel drops pages of programs and reads them again at their next use. Such a read is no
 * call, so the lease thread (disk_calls.h) could not stand in for it.
 */
#ifndef RAFTMGR_DAEMON_RESIDENT_H
#define RAFTMGR_DAEMON_RESIDENT_H

/* Locks the whole program, and each page of a library from its first use on, as far as RLIMIT_MEMLOCK permits. */
void resident_lock_code(void);

#endif
