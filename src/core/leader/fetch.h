/* fetch.h - in a failover, the leader lets one standby copy the WAL that another one has (R28). */
#ifndef RAFTMGR_CORE_LEADER_FETCH_H
#define RAFTMGR_CORE_LEADER_FETCH_H

#include "core/leader/turn.h"

#define FETCH_REPORT_US 5000000 /* for a standby that has copied WAL, until it reports again */

/* The first of these two members has a lighter flaw than the second, or none. */
bool fetch_is_sounder(const struct leader_turn *turn, int32_t node_id, int32_t than_id);
/*
 * One standby copies WAL at a time, until it has the requested position, the other one is lost, or it stops advancing.
 * The copy also ends when an operator lets the other one be elected. True while it goes on.
 */
bool fetch_goes_on(struct leader_turn *turn);
/* A standby has copied the WAL, and will report in a moment. A second copy would only take another report away. */
bool fetch_is_done(const struct leader_turn *turn, const struct ranking *ranking);
/* Counts the signs that this standby would copy nothing. With paused replay, for example, it starts no WAL receiver. */
unsigned fetch_count_doubts(const struct leader_turn *turn, const struct report *report, int32_t from);
/*
 * The most advanced standby may not become primary, its promotion fails, or it is at another location. The best other
 * standby copies the missing WAL from it. The WAL of the other standby has to be a beginning of this WAL (R28).
 * among: the members that may copy, as bits by index.
 */
void begin_fetch(struct leader_turn *turn, const struct ranking *ranking, uint32_t among);

#endif
