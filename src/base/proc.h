/* proc.h - the files of processes in /proc, which proc(5) describes. */
#ifndef RAFTMGR_BASE_PROC_H
#define RAFTMGR_BASE_PROC_H

#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"

/* file_read_start() of /proc/PID/NAME. */
static inline ssize_t proc_read(pid_t pid, const char *name, char *text, size_t size)
{
    return file_read_start(AT_FDCWD, path_of("/proc/%d/%s", (int)pid, name).text, text, size);
}

/* The next process in folder_of("/proc"). False: there is none. */
static inline bool proc_next(struct folder *processes, pid_t *ret_pid)
{
    while (folder_next(processes))
        if ((*ret_pid = (pid_t)strtol(processes->name, NULL, 10)) > 0)
            return true;
    return false;
}

#endif
