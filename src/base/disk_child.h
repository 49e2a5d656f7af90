/*
 * disk_child.h - lets a child process make a background thread's writes, so that a frozen disk cannot keep the program
 * from ending.
 *
 * A write to a frozen file system ignores even SIGKILL. A process keeps its locks and sockets until its last thread has
 * ended, and its supervisor waits as long. A child that waits instead holds none of these. If the program ends first,
 * the child completes its present system call after the thaw, and makes no other.
 */
#ifndef RAFTMGR_BASE_DISK_CHILD_H
#define RAFTMGR_BASE_DISK_CHILD_H

#include "base/base.h"

#define DISK_CHILD_NAME "raftmgr-disks"

struct disk_child {
    /* Shares the memory with the program, as a thread does. Of the descriptors, it has 0 to 2 and `kept_fd`. */
    bool (*work)(void *argument);
    void *argument;
    int kept_fd;
    /* A directory, or NULL. The work fails while another child has it, such as one that an earlier daemon has left, so
     * that child's last call cannot undo newer work. */
    const char *exclusive;
};

enum disk_child_end { DISK_CHILD_DONE, DISK_CHILD_FAILED, DISK_CHILD_NOT_STARTED };

/* Waits for the work. The daemon's loop gets no child, because the lease thread could not stand in for it. */
enum disk_child_end disk_child_try(const struct disk_child *child);
/* The same, but without a child the caller does the work. Returns whether it has succeeded. */
bool disk_child_run(const struct disk_child *child);

#endif
