/* leader.h - the leader's rules for operations, requirements and members. decide.c gives their order. */
#ifndef RAFTMGR_CORE_LEADER_LEADER_H
#define RAFTMGR_CORE_LEADER_LEADER_H

#include "core/leader/turn.h"

/* successor.c: a standby could be elected if a FENCE came now. */
bool leader_can_replace(const struct leader_turn *turn);
/* No electable standby is known to have a working disk, so a failover would not end a stall. */
bool leader_standbys_hang(const struct leader_turn *turn);

/* kept.c: whether k must not fall to that of `wanted`, because the primary may be at fault. It may propose FENCE. */
bool leader_keeps_standby(struct leader_turn *turn, const struct report *primary, const struct requirement *wanted);

/* membership.c: keeps the voters and the Raft group as they should be. True when this decides the turn. */
bool leader_keep_members(struct leader_turn *turn);
/* The number of voters is even, and leader_keep_members() takes a vote away now. */
bool leader_has_spare_vote(const struct leader_turn *turn);
/* Only the part that changes no vote: each member has a server in the Raft group, and no other server is left. */
void leader_keep_servers(struct leader_turn *turn);
/* removal.c: the next step for a member that is being removed. True when this decides the turn. */
bool leader_remove_members(struct leader_turn *turn);
/* Only the last step, which a failover or switchover does not stop. */
bool leader_finish_removals(struct leader_turn *turn);

/* change.c: the next step of an upgrade or a restore. True when this decides the turn. */
bool leader_change(struct leader_turn *turn);
/* The primary has stopped for one: proposes SEAL, waits for the standbys, or gives the change up. */
void leader_seal(struct leader_turn *turn, const struct report *old);
/* One has ended. The election waits for the node that was the primary, and for its synchronous standbys. */
bool leader_awaits_first(const struct leader_turn *turn);

/* operation.c */
void leader_failover(struct leader_turn *turn);
void leader_switchover(struct leader_turn *turn);

/*
 * async.c: returns true while the election waits for a reachable node with more WAL than the winner. Ranks the old
 * primary too, once that has reported such WAL. `last_lsn` is its position at the last renewal.
 */
bool leader_awaits_more_wal(struct leader_turn *turn, uint32_t avoid, struct lsn last_lsn);

/* format.c: proposes the next format once all members can read it. True if this decides the turn. */
bool leader_raise_format(struct leader_turn *turn);

/* following.c: ends a hold or a repair in a standby cluster. True if this decides the turn. */
bool leader_follow(struct leader_turn *turn);
/* Ends a demotion whose primary has reported a clean stop. False: the stop was not clean. */
bool leader_seals_demotion(struct leader_turn *turn, const struct report *old);

/* requirements.c: proposes the next ADD or END, or waits for the primary. True if this decides the turn. */
bool leader_keep_requirements(struct leader_turn *turn);

/* lease_max.c: proposes the shorter lease_max when that is safe. True if this decides the turn. */
bool leader_lower_lease_max(struct leader_turn *turn);

/*
 * border.c: converts a cluster that cannot roll. Returns true if that takes the turn. Otherwise a leader without HELLO
 * hands over, so that an earlier release keeps operating the cluster.
 */
[[nodiscard]] bool leader_convert(struct leader_turn *turn);

#endif
