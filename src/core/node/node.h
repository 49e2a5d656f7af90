/* node.h - shared between the parts of node_decide(): decide.c, fenced.c, primary.c, standby.c alone. */
#ifndef RAFTMGR_CORE_NODE_NODE_H
#define RAFTMGR_CORE_NODE_NODE_H

#include "core/node/decide.h"
#include "core/wait.h"

/* While a server replays WAL, or a clone or rewind copies, a limit counts from the last progress (action.h). */
#define START_TIMEOUT_US (60 * 1000000LL)
#define LONG_TIMEOUT_US (3600 * 1000000LL) /* for long actions that have no row in wait.def */
#define RELOAD_TIMEOUT_US (5 * 1000000LL)
#define CONFIRM_TIMEOUT_US 1500000LL /* during a failover: for a session that shows that settings are in force */
#define STOP_TIMEOUT_US (60 * 1000000LL)
#define CHECKPOINT_TIMEOUT_US (600 * 1000000LL)
#define SLOTS_EVERY_US (20 * 1000000LL)
#define SLOTS_AGAIN_US 1000000LL /* the pause after a failure, instead of SLOTS_EVERY_US */
#define SLOTS_TRIES 5            /* failures in a row with the short pause */

/* The work that a role leaves to node_care_for_role(), once nothing is left to do for safety. */
enum chore {
    CHORE_NOTHING,
    CHORE_FORMER_SLOT, /* the primary loads no settings until the former server of a readmitted node is gone */
    CHORE_PRIMARY,     /* the primary runs with the right settings */
    CHORE_STAGGER,     /* the plan points the standby at the primary, and that may wait */
    CHORE_STANDBY,     /* the standby is pointed at the primary, and has only its WAL */
    CHORE_STUCK,       /* the same, but its replay stands at damaged WAL even after a restart */
    CHORE_START,       /* the standby's server is starting */
    CHORE_FOLLOWER,    /* the node of a standby cluster runs, and needs no action */
};

/* The faults of its server that a role lets the node report as trouble. */
enum care_trouble { TELLS_NOTHING, TELLS_FULL_DISK, TELLS_HANG, TELLS_ALL };

/* All zero while a role acts for safety, for example while it stops a server that may not write. */
struct care_scope {
    enum chore chore;
    enum care_trouble trouble;
    bool catches_up; /* the standby may get WAL from another standby */
};

/* What one call of node_decide() works on: the known facts, and the plan that grows. */
struct node_turn {
    const struct cluster *cluster;
    const struct node_view *view;
    const struct member *self;
    int64_t now_us;
    struct node_plan *plan;
    struct care_scope care;
    bool other_system; /* the data directory is another PostgreSQL system's: the view shows no data */
};

/* Names the reason; detail (may be NULL) for people. */
void node_because(struct node_turn *turn, enum why why, const char *detail);
/* The same, with the name under which status shows that this standby does not stream. */
void node_because_of(struct node_turn *turn, enum why why, enum problem_name problem, const char *detail);
/* Asks for an action with the settings file `conf` (NULL: none). */
struct pg_action *node_want(struct node_turn *turn, enum act_kind kind, int64_t timeout_us, const struct pg_conf *conf);
/* The limit of this row of wait.def. */
int64_t node_limit_us(const struct node_turn *turn, enum wait_kind kind);
/* A proposal of this node. */
struct command *node_propose(struct node_turn *turn, enum command_kind kind);
/* Names the reason when there is no data, or only data of another system. */
void node_because_no_data(struct node_turn *turn);
/* lapse.c: notes an override in the status that the view has just taken, and proposes LAPSE for it. */
void node_observe_lapse(struct node_view *view, const struct cluster *cluster);
void node_report_lapse(struct node_turn *turn);
/* volumes.c: applies the state of the volumes, and the identity on disk, to a status that the view has just taken. */
void node_observe_volumes(struct node_view *view, const struct cluster *cluster);
/* True if the server runs without one of its volumes. The plan then stops it. */
bool node_stops_without_volume(struct node_turn *turn);
/* From now on both the guard and the daemon stop PostgreSQL. */
void node_kill(struct node_turn *turn, enum why why);
/* Ends the processes that have outlived the postmaster of a node that is to be a standby. */
void node_end_orphans(struct node_turn *turn, enum why why);
/* Adds a text to the hash in pg_conf.source. */
#define NODE_MIX_BEGIN UINT64_C(14695981039346656037)
uint64_t node_mix_text(uint64_t mix, const char *text);
/* Settings of a server without upstream, under the current token. */
void node_conf_detached(const struct node_turn *turn, struct pg_conf *conf);
/* Points the settings at this member's server, as the log describes both ends. */
void node_conf_from(const struct node_turn *turn, const struct member *from, struct pg_conf *conf);
/* Settings of a standby that streams from the present primary. */
void node_conf_follow(const struct node_turn *turn, struct pg_conf *conf);
/* The same for a standby that follows the primary already: it may stream from another standby (upstream.c). */
void node_conf_stream(const struct node_turn *turn, struct pg_conf *conf);
/*
 * A standby at this node's location that a clone can copy, so that the data does not travel between sites. NULL: the
 * clone copies the primary. It does so after a failed clone too, since the standby may have been the cause.
 */
const struct member *node_find_near_source(const struct node_turn *turn, const struct member *primary);
bool node_pg_runs(const struct pg_status *pg);
bool node_lease_valid(const struct node_turn *turn);
bool node_guard_armed(const struct node_turn *turn);
/* This writable server has neither a valid lease nor a guard that knows when the lease ends. */
bool node_lease_missed(const struct node_turn *turn);
/* The running action may make a primary of the server at any moment. */
bool node_may_become_primary(const struct node_view *view);
/* The settings file names no upstream under the current token, it is in force, and no WAL receiver is left. */
bool node_detached(const struct node_turn *turn);
/* During this failover no session has confirmed the server's settings in time (closed.c). */
bool node_closed(const struct node_turn *turn);
/* Stops such a server and has its end of WAL read from disk. True when the status shows that end. */
bool node_read_stopped(struct node_turn *turn, enum why why);
/*
 * Commits may wait for a standby: the log or the settings file says so. During a change only one of them does. A fast
 * shutdown would then show commits that the failover may lose (R47).
 */
bool node_commits_may_wait(const struct cluster *cluster, const struct pg_status *pg);
/* Keeps the replication slots in line with the members. True when this needs an action. */
bool node_keep_slots(struct node_turn *turn, enum why why);

/* Stops a standby that cannot replay with its present settings: the next start raises them. False: it can replay. */
bool node_restart_for_parameters(struct node_turn *turn);

/* What the elected node asks the old primary for, once its own end of WAL is known (tail.c). */
struct tail_wish node_find_tail(const struct node_turn *turn);

/* The primary's own report, if it is about the token and timeline that the log names; otherwise NULL. */
const struct report *node_primary_report(const struct node_turn *turn);
/* The data is a copy from a backup, and has not streamed from this primary yet. */
bool node_has_unproved_backup(const struct node_turn *turn);
/* Plans a rewind or clone, or says what it waits for. Both give the directory a new identity. */
void node_rewind_or_clone(struct node_turn *turn, enum act_kind kind, enum why why);
/* trail.c: neither may begin without an operator's order, and the plan says why. */
bool node_keeps_data(struct node_turn *turn);
/* confirmed.c: one reason for that. */
bool node_keeps_commits(struct node_turn *turn);
/* torn.c: the server would wait for the rest of a record that this history does not have. True: the plan mends that. */
bool node_drops_torn_record(struct node_turn *turn, const struct history *source, const struct pg_conf *conf);
/* A winner with a torn record takes the standbys that may have it too out of the names, until they follow. */
void node_conf_await_torn(const struct node_turn *turn, struct pg_conf *conf);
/* It must not use restore_command yet, since the archive may have WAL that the primary's history has left. */
bool node_shuns_archive(const struct node_turn *turn);
/* slow_archive.c: stops a starting server whose restore_command hangs, or names that cause if it has to wait. */
void node_free_start(struct node_turn *turn);
/* high_water.c: reads damaged WAL again from time to time, because an operator may have put the files back. */
void node_read_damaged_again(struct node_turn *turn);
/* Only a clone can repair this standby's WAL. Returns true if the plan does that, or names the command. */
bool node_replaces_damaged(struct node_turn *turn);
/* The standby cannot replay WAL that it has received. Returns true if the plan restarts it, or names the command. */
bool node_restarts_stuck(struct node_turn *turn);
/* The elected node has not shown yet that its WAL is sound, so this standby does not connect to it. */
bool node_awaits_replay(struct node_turn *turn);
/* comparison.c: the running standby has replayed WAL from a stream while this daemon watched. */
bool node_has_streamed(const struct node_view *view);
/* disagreement.c: notes that the plan lacks an answer about its WAL. Returns false once it has waited for so long. */
bool node_awaits_answer(struct node_turn *turn, int64_t patience_us);
/* The primary has not confirmed this standby's last record yet, so the standby neither follows nor is rewound. */
bool node_awaits_comparison(struct node_turn *turn);
/* The primary's WAL is different or damaged. Returns true if the plan keeps the standby away from it. */
bool node_keeps_own_wal(struct node_turn *turn);
/* Plans a checkpoint, after which the running primary does not need the WAL that it has lost. False: none is due. */
bool node_rescues_commits(struct node_turn *turn, const struct pg_conf *conf);
/* Returns true while this detached standby lets others connect to the elected node first. */
bool node_awaits_other_standbys(struct node_turn *turn);
/* in_place.c: the WAL of the stopped primary is complete. Otherwise the plan checks it, or asks for a failover. */
bool node_may_start_in_place(struct node_turn *turn);
/* Whether the active primary's server has last run as a standby, but without any source of WAL. */
bool node_replayed_own_wal(const struct node_view *view, const struct cluster *cluster);
/* catch_up.c: completes the plan of a standby that needs WAL which the primary lacks. */
void node_catch_up(struct node_turn *turn);
/* Keeps the settings, the slots and the WAL receiver of a standby that is pointed at the primary. */
void node_keep_standby(struct node_turn *turn);

/* Puts the operator's order for this node before the plan of its role (reinit.c). */
void node_follow_order(struct node_turn *turn);
/* The action that runs must end: the order that it was begun for has, or it is in the way of one. */
bool node_order_cancels(const struct node_turn *turn);
/* Part of node_observe_result(). */
void node_observe_order(struct node_view *view, const struct pg_result *result, int64_t now_us);

/* An upgrade or a restore needs the data directory, so the node has no role. Otherwise it may have a task beside that.
 */
bool node_change_holds(struct node_turn *turn);
void node_change_beside(struct node_turn *turn);

/* The server of the elected node is on its new timeline, and that begins before the elected position. */
bool node_promoted_early(const struct node_turn *turn);

/* Does the work that the role has left in turn->care. */
void node_care_for_role(struct node_turn *turn);
/* Plans the checkpoints and the slots of a primary that runs with the right settings. */
void node_keep_primary(struct node_turn *turn);
/* Settings of the running primary. After a start in place they keep clients out until the standbys have its WAL. */
void node_conf_primary(const struct node_turn *turn, struct pg_conf *conf);
/* Why the running server should be replaced, if it should. */
enum trouble node_trouble(const struct node_turn *turn);

/* Proposes RESERVE for a timeline of this server that the log has not given out. */
void node_reserve_timeline(struct node_turn *turn);
/* Returns true in the turn that marks a stopped server's data as unpermitted. The mark counts from the next turn on, so
 * nothing may start that server before, or report its WAL. */
bool node_awaits_mark(struct node_turn *turn);
/* Lets the complete plan remove the directory's identity only if its action begins now. */
void node_keep_identity(struct node_turn *turn);
/* Says in the complete plan whether the renewals of the lease count as signs of a healthy primary. */
void node_report_health(struct node_turn *turn);

/* Has a server restarted or replaced for a fault of its host (service.h). */
void node_keep_serving(struct node_turn *turn);

/* How long after the guard's deadline the running primary may live on, silent; 0: it has no fence module (module.c). */
int64_t node_module_grace_us(const struct node_view *view);
void node_guard_by_lease(struct node_turn *turn); /* arms the guard with the deadline of the lease */
/* The module keeps its clients waiting now. */
bool node_module_is_closed(const struct node_turn *turn);
/* Asks for the short lease, where the module allows it. */
void node_module_shorten_lease(struct node_turn *turn);

/* The proposals and the lease of a primary whose daemon ends, or has been away. See leave_is_worth_it(). */
void node_leave(struct node_turn *turn, bool worth_it);
/* The guard's time to stop the server has come, its fast shutdown included. */
bool node_guard_is_due(const struct node_view *view, const struct cluster *cluster, int64_t now_us);

/* final_gate.c: drops a stop, rewind or clone that would give up the last copy. */
void node_protect_last_copy(struct node_turn *turn);
/* One action runs at a time. An urgent action cancels the running one, and any other action waits for it. */
void node_pace_action(struct node_turn *turn);
/* Takes the proposals out of the plan, if the last ones are too recent. */
void node_pace_proposals(struct node_turn *turn);

/*
 * One function for each role in the agreed state. decide_role() chooses it, and each function asserts that it was the
 * right choice: the plan of another role could make a second writer.
 */
void node_fenced_primary(struct node_turn *turn);
void node_fenced_standby(struct node_turn *turn);
/* A node of a standby cluster copies WAL from this member, or with NULL reports its end as under any fence. */
void node_report_under_hold(struct node_turn *turn, const struct member *from);
void node_switchover_primary(struct node_turn *turn);
/* This standby follows the old primary of a switchover, whose WAL the elected target has whole (G5.4). */
bool node_follows_predecessor(const struct node_turn *turn);
void node_elected(struct node_turn *turn);
void node_primary(struct node_turn *turn);
void node_standby(struct node_turn *turn);

#endif
