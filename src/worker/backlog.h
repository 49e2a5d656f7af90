/* backlog.h - archives the WAL that a stopped server of an earlier generation has left. No other server will. */
#ifndef RAFTMGR_WORKER_BACKLOG_H
#define RAFTMGR_WORKER_BACKLOG_H

#include "worker/work.h"

/*
 * Runs archive_command for each file of this data directory that waits for it, oldest first, and notes it as done. An
 * error names the first file that the archive has neither taken, nor shown an equal copy of.
 */
int backlog_archive(const struct work *work, const char *directory, struct err *err);

#endif
