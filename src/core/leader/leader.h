/* leader.h - shared by the files of this folder alone: the parts of leader_decide(). */
#ifndef RAFTMGR_CORE_LEADER_LEADER_H
#define RAFTMGR_CORE_LEADER_LEADER_H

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

/* A standby could be elected if a FENCE came now. */
bool leader_can_replace(const struct leader_turn *turn);
/* No electable standby is known to have a working disk, so a failover would not end a stall. */
bool leader_standbys_hang(const struct leader_turn *turn);

/* signs.c: age of the newest sign of a healthy primary, at this node or at a voter with a current report. */
int64_t leader_sign_age_us(const struct leader_turn *turn);
/* The reason of a plan that proposes nothing about the primary. */
enum why leader_explain_signs(const struct leader_turn *turn);
/* Proposes FENCE, or a transfer, if signs or reports lack. report: the primary's. True when this decides the turn. */
bool leader_watch_signs(struct leader_turn *turn, const struct report *report);

/* kept.c: whether k must not fall to that of `wanted`, because the primary may be at fault. It may propose FENCE. */
bool leader_keeps_standby(struct leader_turn *turn, const struct report *primary, const struct requirement *wanted);

/* membership.c: keeps the voters and the Raft group as they should be. True when this decides the turn. */
bool leader_keep_members(struct leader_turn *turn);
/* The number of voters is even, and leader_keep_members() takes a vote away now. */
bool leader_has_spare_vote(const struct leader_turn *turn);
/* Only the part that changes no vote: each member has a server in the Raft group, and no other server is left. */
void leader_keep_servers(struct leader_turn *turn);
enum raft_role leader_raft_role(const struct leader_turn *turn, uint64_t raft_id);
/* removal.c: the next step for a member that is being removed. True when this decides the turn. */
bool leader_remove_members(struct leader_turn *turn);
/* Only the last step, which a failover or switchover does not stop. */
bool leader_finish_removals(struct leader_turn *turn);

/* handover.c: this standby may be elected, and lacks the fault for which the primary asks to be replaced. */
bool leader_finds_better(const struct report *primary, const struct assessed *row);
/* Proposes a switchover if the primary asks for one, and such a standby is ready. True when this decides the turn. */
bool leader_hand_over(struct leader_turn *turn, const struct report *primary);

/* change.c: the next step of an upgrade or a restore. True when this decides the turn. */
bool leader_change(struct leader_turn *turn);
/* The primary has stopped for one: proposes SEAL, waits for the standbys, or gives the change up. */
void leader_seal(struct leader_turn *turn, const struct report *old);
/* One has ended. The election waits for the node that was the primary, and for its synchronous standbys. */
bool leader_awaits_first(const struct leader_turn *turn);

void leader_failover(struct leader_turn *turn);
void leader_switchover(struct leader_turn *turn);

/*
 * async.c: returns true while the election waits for a reachable node with more WAL than the winner. Ranks the old
 * primary too, once that has reported such WAL. `last_lsn` is its position at the last renewal.
 */
bool leader_awaits_more_wal(struct leader_turn *turn, uint32_t avoid, struct lsn last_lsn);

/* Proposes the next format once all members can read it. True if this decides the turn. */
bool leader_raise_format(struct leader_turn *turn);

/* following.c: the turn in a standby cluster. */
void leader_follow(struct leader_turn *turn);
/* Ends a demotion whose primary has reported a clean stop. False: the stop was not clean. */
bool leader_seals_demotion(struct leader_turn *turn, const struct report *old);

#endif
