/*
 * memory.h - what the Raft leader remembers from turn to turn: one function for each kind of event.
 *
 * The memory is struct leader_view. leader_decide() only reads it, and only these functions change it. Members that do
 * not lead keep it too. So a new leader knows how long the primary has been silent or in trouble.
 */
#ifndef RAFTMGR_CORE_LEADER_MEMORY_H
#define RAFTMGR_CORE_LEADER_MEMORY_H

#include "core/leader/decide.h"

/* Raft's role, leader or servers have changed. */
void leader_observe_raft(struct leader_view *view, const struct raft_status *seen, int64_t now_us);
/*
 * The agreed state has changed, by a command of this kind; COMMAND_COUNT: by a snapshot. `hello`: the HELLO of this
 * daemon's present start is applied.
 */
void leader_observe_state(struct leader_view *view, const struct cluster *cluster, bool hello, enum command_kind kind,
                          int64_t now_us);
/* A command that this member proposed was applied or refused. */
void leader_observe_result(struct leader_view *view, enum command_kind kind, enum apply_result result);
/* The leader's newest proposal did not get into the log. */
void leader_observe_lost_proposal(struct leader_view *view);
/* This ADD goes to Raft; and Raft has answered one, whether it was committed or not. */
void leader_observe_add(struct leader_view *view, const struct requirement *requirement);
void leader_observe_add_answered(struct leader_view *view);

/* As a voter, this member granted a lease renewal of a primary whose PostgreSQL is healthy. */
void leader_observe_lease(struct leader_view *view, int64_t now_us);
/* A report has arrived. It counts as a sign of life only if it is from a primary whose daemon is about to end. */
void leader_observe_report(struct leader_view *view, const struct cluster *cluster, const struct report *report,
                           int64_t now_us);
/* A turn begins, and view->peers has the newest reports. Notes what they show of the primary and of the operation. */
void leader_observe_turn(struct leader_view *view, const struct cluster *cluster, int64_t now_us);
/* This plan is about to be carried out. */
void leader_observe_plan(struct leader_view *view, const struct cluster *cluster, const struct leader_plan *plan,
                         int64_t now_us);

#endif
