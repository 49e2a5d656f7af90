/*
 * threads.h - describes the threads of a raftmgrd that does not answer.
 *
 * It only reads /proc, because a debugger would stop a daemon that is merely slow.
 */
#ifndef RAFTMGR_CLI_REPORT_THREADS_H
#define RAFTMGR_CLI_REPORT_THREADS_H

#include <sys/types.h>

#include "cli/report/parts.h"

/* A report_part. It adds nothing if the daemon has answered, or if none runs. */
int threads_collect(const struct report_source *source, struct buf *ret, struct err *err);
/* The same for a process that is known. */
int threads_read(pid_t pid, struct buf *ret, struct err *err);

#endif
