/*
 * pending.h - what the cluster is still doing by itself after an operator's command, so that the command can wait.
 *
 * Only what can come counts. A member that is away, a standby with a fault and a failover that needs an operator are
 * for the status to name.
 */
#ifndef RAFTMGR_CORE_OPERATE_PENDING_H
#define RAFTMGR_CORE_OPERATE_PENDING_H

#include "core/leader/decide.h"

#define PENDING_SIZE ((size_t)(MEMBERS_MAX + 1) * 2 * NAME_SIZE)
#define PENDING_PATIENCE_US INT64_C(20000000) /* what has not come in this time is held up by something unknown */

/* A line for each, which goes on from "waits for". plan: what the Raft leader would decide now. */
void pending_list(const struct cluster *cluster, const struct leader_plan *plan, char ret_lines[PENDING_SIZE]);

/* This server is about to load the newest rules, or to say whether the newest parameters are in force. */
bool pending_rules(const struct cluster *cluster, const struct report *report);
bool pending_parameters(const struct cluster *cluster, const struct report *report);

#endif
