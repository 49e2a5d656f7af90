/*
 * running_work.h - the work of clients that a planned stop would spoil: backups, index builds and old transactions.
 *
 * Only a node can ask its own server. So it tells the others by notes in its report, for a switchover's checks on any
 * member, and for the Raft leader's automatic restart. The notes have no SQL text and no application_name.
 */
#ifndef RAFTMGR_CORE_OPERATE_RUNNING_WORK_H
#define RAFTMGR_CORE_OPERATE_RUNNING_WORK_H

#include "core/log/cluster.h"
#include "core/messages/report.h"
#include "core/server/running_jobs.h"

/* Appends the notes to this node's report, which is complete otherwise. */
void running_work_report(const struct running_jobs *jobs, const struct cluster *cluster, struct report *report);

#endif
