/* turn.h - what one call of leader_decide() works on, and the steps that all its rules share. */
#ifndef RAFTMGR_CORE_LEADER_TURN_H
#define RAFTMGR_CORE_LEADER_TURN_H

#include "core/leader/decide.h"

/* What one call of leader_decide() works on. */
struct leader_turn {
    const struct cluster *cluster;
    const struct leader_view *view;
    int64_t now_us;
    struct leader_plan *plan;
};

void leader_because(struct leader_turn *turn, enum why why, const char *detail);
/* True before the deadline of this wait. The plan then names the wait, and asks for a turn at its deadline. */
bool leader_wait(struct leader_turn *turn, struct wait wait);
struct command *leader_propose(struct leader_turn *turn, enum command_kind kind);
/* Proposes FENCE against the present primary. */
void leader_fence(struct leader_turn *turn, enum why why, const char *reason);
int64_t leader_failure_us(const struct leader_turn *turn);
/* This leader has just stood still, or heard no majority. So no silence of another member counts yet. */
bool leader_was_away(const struct leader_turn *turn);
/* The member's current report (core/assess/assess.h); NULL: none. */
const struct report *leader_report(const struct leader_turn *turn, int32_t node_id);
enum raft_role leader_raft_role(const struct leader_turn *turn, uint64_t raft_id);

#endif
