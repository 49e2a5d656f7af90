/*
 * care.h - the leader's rules that keep the service available: when to replace a primary, and who should lead.
 *
 * They only choose the moment for a command. No guarantee of G1 to G3 depends on that choice, so no other rule of the
 * leader calls them.
 */
#ifndef RAFTMGR_CORE_LEADER_CARE_CARE_H
#define RAFTMGR_CORE_LEADER_CARE_CARE_H

#include "core/leader/turn.h"

/* signs.c: age of the newest sign of a healthy primary, at this node or at a voter with a current report. */
int64_t leader_sign_age_us(const struct leader_turn *turn);
/* The reason of a plan that proposes nothing about the primary. */
enum why leader_explain_signs(const struct leader_turn *turn);
/*
 * Proposes FENCE, or a transfer, if signs or reports lack. report: the primary's. starts: its server still has time to
 * start, and needs no sign. True when this decides the turn.
 */
bool leader_watch_signs(struct leader_turn *turn, const struct report *report, bool starts);

/* handover.c: this standby may be elected, and lacks the fault for which the primary asks to be replaced. */
bool leader_finds_better(const struct report *primary, const struct assessed *row);
/* Proposes a switchover if the primary asks for one, and such a standby is ready. True when this decides the turn. */
bool leader_hand_over(struct leader_turn *turn, const struct report *primary);

/* trouble.c: checks that the primary is alive, reachable and healthy. True if this decides the turn. */
bool leader_watch_primary(struct leader_turn *turn);
/* Permits the start of a primary that has stopped during a pause. True if this decides the turn. */
bool leader_restart_paused(struct leader_turn *turn);

/* leadership.c: moves the leadership away from the primary's host. True if this decides the turn. */
bool leader_move_leadership(struct leader_turn *turn);
/* Hands the leadership over, because this leader may not decide. */
void leader_give_away(struct leader_turn *turn);

/* connections.c: proposes an event for a standby that is lost or back, unless the plan has another command. */
void leader_record_connections(struct leader_turn *turn);

#endif
