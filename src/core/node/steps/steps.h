/*
 * steps.h - the steps from which the rules of roles/ and care/ make a plan.
 *
 * A step changes the plan, and leaves it to its caller when that is right. This header has the basic ones. A plan has
 * one action, so a later node_want() replaces an earlier one: the order in node/decide.c says which rule has the last
 * word.
 */
#ifndef RAFTMGR_CORE_NODE_STEPS_STEPS_H
#define RAFTMGR_CORE_NODE_STEPS_STEPS_H

#include "core/node/state/plan.h"
#include "core/node/state/turn.h"

/* While a server replays WAL, or a clone or rewind copies, a limit counts from the last progress (action.h). */
#define START_TIMEOUT_US (60 * 1000000LL)
#define LONG_TIMEOUT_US (3600 * 1000000LL) /* for long actions that have no row in wait.def */
#define RELOAD_TIMEOUT_US (5 * 1000000LL)
#define CONFIRM_TIMEOUT_US 1500000LL /* during a failover: for a session that shows that settings are in force */
#define STOP_TIMEOUT_US (60 * 1000000LL)
#define CHECKPOINT_TIMEOUT_US (600 * 1000000LL)

/* Names the reason; detail (may be NULL) for people. */
void node_because(struct node_turn *turn, enum why why, const char *detail);
/* The same, with the name under which status shows that this standby does not stream. */
void node_because_of(struct node_turn *turn, enum why why, enum problem_name problem, const char *detail);
/* Asks for an action with the settings file `conf` (NULL: none). */
struct pg_action *node_want(struct node_turn *turn, enum act_kind kind, int64_t timeout_us, const struct pg_conf *conf);
/* A proposal of this node. */
struct command *node_propose(struct node_turn *turn, enum command_kind kind);
/* Names the reason when there is no data, or only data of another system. */
void node_because_no_data(struct node_turn *turn);
/* From now on both the guard and the daemon stop PostgreSQL. */
void node_kill(struct node_turn *turn, enum why why);
/* Ends the processes that have outlived the postmaster of a node that is to be a standby. */
void node_end_orphans(struct node_turn *turn, enum why why);
/* Stops a standby that cannot replay with its present settings: the next start raises them. False: it can replay. */
bool node_restart_for_parameters(struct node_turn *turn);

/* --- closed.c --- */
/* Stops the server, and has its end of WAL read from disk. True when the status shows that end. */
bool node_read_stopped(struct node_turn *turn, enum why why);

/* --- torn.c --- */
/* The server would wait for the rest of a record that this history does not have. True: the plan mends that. */
bool node_drops_torn_record(struct node_turn *turn, const struct history *source, const struct pg_conf *conf);

#endif
