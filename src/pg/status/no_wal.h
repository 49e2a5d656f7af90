/*
 * no_wal.h - finds out why a standby gets no WAL from its upstream, in its log and from that upstream.
 *
 * A thread reads the log. WAL also ceases at the beginning of each failover, which must not wait for the log's disk.
 */
#ifndef RAFTMGR_PG_STATUS_NO_WAL_H
#define RAFTMGR_PG_STATUS_NO_WAL_H

#include "pg/status/probe.h"

/* Sets pg_status.no_wal_reason, log_names_wal and history_gone. Call it for each status. */
void no_wal_find_reason(struct probe *probe);

#endif
