/*
 * proposal.h - limits that the Raft leader checks before it puts a command into the log. It checks its own commands,
 * and those that other members forward.
 *
 * The bounds of a setting may change from one version of raftmgr to the next. So cluster_apply() must not check them:
 * an older member would accept a command that a newer one refuses, and their states would differ from then on.
 * Invariants that never change are in check.h, and are not repeated here.
 */
#ifndef RAFTMGR_PROPOSAL_H
#define RAFTMGR_PROPOSAL_H

#include "base/err.h"
#include "core/log/command.h"

#define SWITCHOVER_MS_MAX (24u * 3600 * 1000)

/*
 * Returns 0 if this member may propose the command: the command carries the member's own raft id, and every setting and
 * name is within its limits. Otherwise returns -ERR_REFUSED or -ERR_CONFIG with the reason. cluster_apply() decides
 * later whether the command fits the agreed state.
 */
int proposal_check(const struct cluster *cluster, const struct command *command, uint64_t proposer_raft_id,
                   struct err *err);
/*
 * For a command that another member forwards, besides proposal_check(): it is about the sender itself, or it is a wish
 * that an operator may state on any host. Otherwise returns -ERR_REFUSED.
 */
int proposal_check_sender(const struct member *sender, const struct command *command, struct err *err);

#endif
