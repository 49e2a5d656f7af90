/*
 * roles.h - the rules that keep data safe: the roles, and the rules that hold in any role.
 *
 * They never call the care of the server. A role only notes in turn->care what it leaves to that.
 */
#ifndef RAFTMGR_CORE_NODE_ROLES_ROLES_H
#define RAFTMGR_CORE_NODE_ROLES_ROLES_H

#include "core/node/state/turn.h"

/*
 * One function for each role in the agreed state, in the file of that name. decide_role() chooses it, and each function
 * asserts that it was the right choice: the plan of another role could make a second writer.
 */
void node_follower(struct node_turn *turn);
void node_fenced_primary(struct node_turn *turn);
void node_fenced_standby(struct node_turn *turn);
void node_switchover_primary(struct node_turn *turn);
void node_elected(struct node_turn *turn);
void node_primary(struct node_turn *turn);
void node_standby(struct node_turn *turn);

/* --- change.c --- */
/* An upgrade or a restore needs the data directory, so the node has no role. */
bool node_change_holds(struct node_turn *turn);
/* Plans a task of an upgrade or a restore that can run beside the role. */
void node_change_beside(struct node_turn *turn);

/* --- damaged.c --- */
/* Reads damaged WAL again from time to time, because an operator may have put the files back. */
void node_read_damaged_again(struct node_turn *turn);
/* Only a clone can repair this standby's WAL. Returns true if the plan does that, or names the command. */
bool node_replaces_damaged(struct node_turn *turn);
/* The standby cannot replay WAL that it has received. Returns true if the plan restarts it, or names the command. */
bool node_restarts_stuck(struct node_turn *turn);

/* --- disagreement.c --- */
/* The primary's WAL is different or damaged. Returns true if the plan keeps the standby away from it. */
bool node_keeps_own_wal(struct node_turn *turn);
/* Plans a checkpoint, after which the running primary does not need the WAL that it has lost. False: none is due. */
bool node_rescues_commits(struct node_turn *turn, const struct pg_conf *conf);

/* --- fenced.c --- */
/* Puts the identity of the data and its end of WAL into the report under the fence. */
void node_report_data(struct node_turn *turn);
/* A node of a standby cluster copies WAL from this member, or with NULL reports its end as under any fence. */
void node_report_under_hold(struct node_turn *turn, const struct member *from);
/* Under a fence each voter reports whether all its grants have ended (R4). */
void node_report_grants(struct node_turn *turn);

/* --- former_data.c --- */
/* Plans the return to the data that an unfinished clone has set aside, if that clone will not be completed. */
void node_take_data_back(struct node_turn *turn);

/* --- identity.c --- */
/*
 * Gives a data directory without identity a new one, as soon as it is known that the data belongs to this cluster. The
 * log learns of each new identity before other members rely on it.
 */
void node_announce_directory(struct node_turn *turn);
/* Proposes RESERVE for a timeline of this server that the log has not given out. */
void node_reserve_timeline(struct node_turn *turn);
/*
 * Returns true in the turn that marks a stopped server's data as unpermitted. The mark counts from the next turn on, so
 * nothing may start that server before, or report its WAL.
 */
bool node_awaits_mark(struct node_turn *turn);
/* Lets the complete plan remove the directory's identity only if its action begins now. */
void node_keep_identity(struct node_turn *turn);

/* --- in_place.c --- */
/* The WAL of the stopped primary is complete. Otherwise the plan checks it, or asks for a failover. */
bool node_may_start_in_place(struct node_turn *turn);

/* --- lapse.c --- */
/* Proposes LAPSE while the log still counts on standbys that an override has left out. */
void node_report_lapse(struct node_turn *turn);

/* --- leave.c --- */
/* The proposals and the lease of a primary whose daemon ends, or has been away. See leave_is_worth_it(). */
void node_leave(struct node_turn *turn, bool worth_it);

/* --- outsider.c --- */
/*
 * Stops a server of another PostgreSQL system in this data directory. It does not serve this cluster, and its writes
 * would be lost.
 */
void node_stop_other_system(struct node_turn *turn);
/*
 * Stops the server of a removed member, which would never receive new data. The guard does not keep an operator from
 * starting it for another purpose. A node that stays is a member again in a moment (core/joining/returning.h).
 */
void node_removed(struct node_turn *turn);
/* True if the server runs without one of its volumes. The plan then stops it. */
bool node_stops_without_volume(struct node_turn *turn);

/* --- reinit.c --- */
/* Puts the operator's order for this node before the plan of its role. */
void node_follow_order(struct node_turn *turn);

#endif
