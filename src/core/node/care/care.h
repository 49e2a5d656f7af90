/*
 * care.h - the rules that keep the service comfortable: slots, the archive, restarts, and the health of the server.
 *
 * They run after the role, with the same steps, and before the gate. A mistake here may cost availability or retained
 * WAL. But the argument for G1 to G3 uses none of them, and `make safety-core` keeps it so.
 */
#ifndef RAFTMGR_CORE_NODE_CARE_CARE_H
#define RAFTMGR_CORE_NODE_CARE_CARE_H

#include "core/node/state/turn.h"

/* Does the work that the role has left in turn->care. */
void node_care_for_role(struct node_turn *turn);

/* --- attached.c --- */
/* Keeps the settings, the slots and the WAL receiver of a standby that is pointed at the primary. */
void node_keep_standby(struct node_turn *turn);

/* --- catch_up.c --- */
/* Completes the plan of a standby that needs WAL which the primary lacks. */
void node_catch_up(struct node_turn *turn);

/* --- gap.c --- */
/* On the primary: adds the next segments to fetch to the plan. Returns false if there are none, or there is no room. */
bool gap_plan_fetch(const struct cluster *cluster, const struct node_view *view, int64_t now_us,
                    struct slot_plan *plan);

/* --- health.c --- */
/* Why the running server should be replaced, if it should. */
enum trouble node_trouble(const struct node_turn *turn);
/* Says in the complete plan whether the renewals of the lease count as signs of a healthy primary. */
void node_report_health(struct node_turn *turn);

/* --- logical.c --- */
/* Proposes SLOTS if the primary's slots, or the standbys that their consumers should wait for, have changed. */
void logical_list_slots(struct node_turn *turn);

/* --- primary.c --- */
/* Plans the checkpoints and the slots of a primary that runs with the right settings. */
void node_keep_primary(struct node_turn *turn);

/* --- register.c --- */
/* Proposes REGISTER for a node that a forced promotion has left behind, once it has caught up. */
void node_register_again(struct node_turn *turn);

/* --- service.c --- */
/* Has a server restarted or replaced for a fault of its host (service.h). */
void node_keep_serving(struct node_turn *turn);

/* --- slow_archive.c --- */
/* Stops a starting server whose restore_command hangs, or names that cause if it has to wait. */
void node_free_start(struct node_turn *turn);

/* --- stagger.c --- */
/* Returns true while this detached standby lets others connect to the elected node first. */
bool node_awaits_other_standbys(struct node_turn *turn);

/* --- stops.c --- */
/*
 * The host shuts down. The node keeps its role, its lease and its reports until its server has stopped. An action of
 * that role gives way to the stop, except for one that stops the server sooner.
 */
void node_stop_with_host(struct node_turn *turn);
/*
 * An operator has ordered a restart. The server is stopped here, and its role starts it again: a standby at once, a
 * primary after the RESTART that the leader proposes. The order waits while the server has a problem, but not for an
 * action that has failed: the restart may be its remedy. If the server does not come back in time (restart_until_us),
 * another node replaces the primary.
 */
void node_restart_by_order(struct node_turn *turn);
/*
 * An operator has begun a smart shutdown (`pg_ctl stop -m smart`, or SIGTERM to the postmaster). The server refuses new
 * connections, and waits until all sessions have ended. raftmgrd's own session never ends. So the shutdown becomes a
 * fast one, and the usual answer to a stopped server follows. As after `pg_ctl stop -m fast`, it may take its time.
 */
void node_hasten_smart_stop(struct node_turn *turn);

#endif
