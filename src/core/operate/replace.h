/*
 * replace.h - how an operator replaces a primary whose clients cannot commit, while a majority answers (G6.22).
 *
 * The steps are those of any failover: the old primary is fenced, and the election needs every acknowledged commit
 * unless the operator confirms the loss. The operator only begins it, and names a candidate.
 */
#ifndef RAFTMGR_CORE_OPERATE_REPLACE_H
#define RAFTMGR_CORE_OPERATE_REPLACE_H

#include "core/operate/sight.h"

enum replace_step {
    REPLACE_PROPOSE, /* propose the command, which loses nothing */
    REPLACE_CONFIRM, /* the command is ACCEPT_LOSS, and needs the operator's confirmation */
    REPLACE_WAIT,    /* ask again in a moment */
    REPLACE_DONE,    /* the node is elected, or is the primary */
    /* Refusals. */
    REPLACE_NEEDLESS,   /* clients can commit */
    REPLACE_PAUSED,     /* failover is paused */
    REPLACE_SWITCHOVER, /* one is in progress, and has its own time limit */
    REPLACE_UNFIT,      /* see replace_judge_node() */
};

/* The primary's last report shows that new clients can commit, or that open sessions do and a switchover is possible.
 */
bool replace_is_needless(const struct sight *sight);
/* Whether a failover begins only with a confirmation code, because it may not help. */
bool replace_needs_code(const struct sight *sight);
/* Why an operator cannot make this member the primary, or VERDICT_READY. */
enum verdict replace_judge_node(const struct sight *sight, const struct member *member);
/* The standby that an operator should promote; NULL: there is none. */
const struct member *replace_find_successor(const struct sight *sight, const struct leader_plan *plan);
/*
 * The next step towards `node` as the primary. `plan` is what the Raft leader decides from the same reports.
 * *ret_command is set for REPLACE_PROPOSE and REPLACE_CONFIRM.
 */
enum replace_step replace_next_step(const struct sight *sight, const struct leader_plan *plan,
                                    const struct member *node, struct command *ret_command);

#endif
