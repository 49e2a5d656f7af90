/*
 * wait_channel.h - tells what a process waits for, by the kernel function that /proc/PID/wchan names.
 *
 * Linux does not promise these names, and some kernels show "0" for every process. So all decisions read the file
 * through this module, and each of them has to say what follows from CHANNEL_UNKNOWN.
 */
#ifndef RAFTMGR_BASE_WAIT_CHANNEL_H
#define RAFTMGR_BASE_WAIT_CHANNEL_H

#include <sys/types.h>

enum wait_channel {
    CHANNEL_UNKNOWN = 0, /* the kernel gives no name, or the process runs or is gone */
    CHANNEL_FROZEN,      /* its file system is frozen, as for a snapshot, or the process itself is */
    CHANNEL_CHILD,       /* it waits until a child has started its program */
    CHANNEL_EPOLL,       /* it is idle in epoll_wait() */
    CHANNEL_SELECT,      /* it is idle in select() or poll() */
    CHANNEL_OTHER,       /* any other name. In uninterruptible sleep, this is taken for a disk */
};

/* Also accepts the id of a thread. */
enum wait_channel wait_channel_read(pid_t pid);
/* The same for the text of the file. */
enum wait_channel wait_channel_parse(const char *name);

#endif
