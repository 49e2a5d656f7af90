/*
 * process.h - identifies a process by its number and start time, because numbers are used again.
 *
 * Nothing here allocates.
 */
#ifndef RAFTMGR_GUARD_PROCESS_H
#define RAFTMGR_GUARD_PROCESS_H

#include <sys/types.h>

#include "base/base.h"

struct process {
    pid_t pid;
    pid_t parent;
    pid_t session;
    char state;       /* as ps shows it */
    uint64_t started; /* clock ticks since boot: field 22 of /proc/PID/stat (proc(5)) */
};

/* Reads the data of a living process. False when there is none, it is a zombie, or /proc cannot be read. */
bool process_look(pid_t pid, struct process *ret_process);

/*
 * Returns whether the process is inside execve(), where it has left its old program and has not loaded the new one.
 * It stays there while it closes a file on a file system that hangs. Reading its "stat" in /proc would wait as long,
 * and on newer kernels so would "exe" and "cwd". So a search through all processes asks this first, which never waits.
 */
bool process_is_between_programs(pid_t pid);

/* Its start by CLOCK_BOOTTIME. */
int64_t process_started_us(const struct process *process);

/* A pidfd, close-on-exec, of exactly this process; -1 when it is gone. The descriptor is the caller's. */
int process_open(pid_t pid, uint64_t started);

/* True when the process of this pidfd has ended, or the descriptor is -1. */
bool process_ended(int pidfd);

/* Waits up to timeout_ms until the process has ended. False when it is still alive. */
bool process_wait(int pidfd, int64_t timeout_ms);

#endif
