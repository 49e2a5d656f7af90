/*
 * skipped.h - timeline numbers that a streamed archive lacks (decision 13).
 *
 * pg_receivewal fetches only the history files of the timelines that it streams, and a restore stops at the first
 * number without one. So each number that the primary's history leaves out is a gap, until an operator has filled it.
 */
#ifndef RAFTMGR_CORE_WAL_SKIPPED_H
#define RAFTMGR_CORE_WAL_SKIPPED_H

#include "core/log/cluster.h"
#include "core/server/instance.h"

/* Up to this number the gaps are filled. It is kept among the shared parameters, and never reaches PostgreSQL. */
#define SKIPPED_REPAIRED_PARAMETER "raftmgr.archive_repaired"

/* The highest number that the cluster has left out of this history; 0: there is none. */
struct timeline skipped_last(const struct cluster *cluster, const struct history *history, struct timeline timeline);
struct timeline skipped_repaired(const struct cluster *cluster);
/* The slot or the name of a program that may keep a streamed archive of this server; NULL: there is none. */
const char *skipped_find_receiver(const struct pg_status *pg);

#endif
