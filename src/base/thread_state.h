/* thread_state.h - what the threads of a process are doing, according to /proc. Allocates nothing and takes no lock. */
#ifndef RAFTMGR_BASE_THREAD_STATE_H
#define RAFTMGR_BASE_THREAD_STATE_H

#include <sys/types.h>

#include "base/base.h"

#define THREADS_MAX 64

struct thread_state {
    char letter; /* of proc_pid_stat(5): R runs or waits for a processor, S sleeps, D waits for a disk; 0: unknown */
    int64_t used_ms;   /* processor time */
    long call;         /* the number of the system call in which it waits; -1: none, or not known */
    bool awaits_lock;  /* or a condition, without a time limit */
    bool awaits_child; /* it is in vfork(), which also shows as D */
};

/* Opens the directory of a process's threads. 0 is this process. Returns -1 on failure. */
int thread_state_open(pid_t pid);
/* Lists up to THREADS_MAX threads, with the main thread first. Returns their number. */
size_t thread_state_list(int threads, pid_t ret_ids[THREADS_MAX]);
struct thread_state thread_state_read(int threads, pid_t id);
/* Returns whether a debugger or strace is attached. */
bool thread_state_is_traced(int threads, pid_t id);

#endif
