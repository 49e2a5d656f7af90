/* linux.h - calls of Linux for which glibc has no function, or only since 2.34 (close_range) and 2.36 (pidfd_*). */
#ifndef RAFTMGR_LINUX_H
#define RAFTMGR_LINUX_H

#include <sys/syscall.h>
#include <unistd.h>

#include "base/base.h"

#ifndef SYS_cachestat
#define SYS_cachestat 451 /* on all architectures but alpha and mips */
#endif

/* The pages of a file that are in the page cache. -1: that is not known, as before Linux 6.5. */
static inline int64_t linux_cached_pages(int fd)
{
    const uint64_t whole_file[2] = { 0 };
    uint64_t counts[5] = { 0 };

    return syscall(SYS_cachestat, fd, whole_file, counts, 0) == 0 ? (int64_t)counts[0] : -1;
}

#if __GLIBC_PREREQ(2, 36)
#include <sys/pidfd.h>
#else
#include <signal.h>
#include <sys/wait.h>

#define P_PIDFD ((idtype_t)3) /* for waitid(2) */

static inline int pidfd_open(pid_t pid, unsigned flags)
{
    return (int)syscall(SYS_pidfd_open, pid, flags);
}

static inline int pidfd_send_signal(int pidfd, int number, siginfo_t *info, unsigned flags)
{
    return (int)syscall(SYS_pidfd_send_signal, pidfd, number, info, flags);
}
#endif

#if !__GLIBC_PREREQ(2, 34)
static inline int close_range(unsigned first, unsigned last, int flags)
{
    return (int)syscall(__NR_close_range, first, last, flags);
}
#endif

#endif
