/*
 * recoverable.h - checks that a running primary still has the WAL that its crash recovery would need (G3.23).
 *
 * PostgreSQL does not notice if files in pg_wal are deleted. It creates the current segment again, and goes on writing
 * in the middle of it. Each status query therefore checks the last checkpoint, the newest record and some of the
 * segments between them. Only the newest record is likely to be in the kernel's cache, so a thread reads the others.
 */
#ifndef RAFTMGR_PG_STATUS_RECOVERABLE_H
#define RAFTMGR_PG_STATUS_RECOVERABLE_H

#include "pg/status/probe.h"

/* Sets pg_status.unrecoverable, after the rest of the status has been taken from a session. */
void recoverable_check(struct probe *probe, uint64_t segment_bytes);

#endif
