/*
 * memory.h - what a member remembers of its own PostgreSQL, data directory and proposals: one function for each kind of
 * event.
 *
 * The memory is struct node_view. node_decide() only reads it. These functions and those of observe/ change it. The
 * manager fills in the other fields: the configuration, the lease, the guard's page, and the reports of other members.
 */
#ifndef RAFTMGR_CORE_NODE_MEMORY_H
#define RAFTMGR_CORE_NODE_MEMORY_H

#include "core/node/decide.h"

/* The agreed state has changed. */
void node_observe_state(struct node_view *view, const struct cluster *cluster);
/* A command that this member proposed was applied or refused. */
void node_observe_proposal(struct node_view *view, enum command_kind kind, enum apply_result result);

/* The host shuts down. If this node was the primary, another node has replaced it, or none could. */
void node_observe_host_stop(struct node_view *view);

/* raftmgrd has done what the plan's prepare_stop or a restart (RESTART_PREPARE) asks for. refusal: the server must not
 * stop for this switchover, and why; NULL: it may. */
void node_observe_prepared(struct node_view *view, const struct cluster *cluster, const char *refusal, int64_t now_us);

/*
 * An operator orders a restart of the server. Has no effect while another one is in progress. The order ends at
 * until_us, or when a failover or switchover begins, unless the server is being stopped by then.
 */
void node_observe_restart(struct node_view *view, int64_t until_us);

/* The Raft leader's newest report, which is this member's own report if it leads; NULL: no current one. */
void node_observe_leader(struct node_view *view, const struct cluster *cluster, const struct report *leader);

/* A status query has ended. */
void node_observe_status(struct node_view *view, const struct cluster *cluster, const struct pg_status *seen,
                         int64_t now_us);
/* This plan is about to be carried out. */
void node_observe_plan(struct node_view *view, const struct cluster *cluster, const struct node_plan *plan,
                       int64_t now_us);
/*
 * The plan's action begins. If the plan forgets the directory's identity, that has already been removed from the disk.
 */
void node_observe_start(struct node_view *view, const struct cluster *cluster, const struct node_plan *plan,
                        int64_t now_us);

/* What has to be written into the data directory as its identity. */
enum identity_change {
    IDENTITY_KEEP,
    IDENTITY_NEW,     /* a new one: a rewind or clone has replaced the data */
    IDENTITY_RESTORE, /* `reworked` again: a rewind or clone failed before it changed anything */
};

/* The action that runs has ended. */
enum identity_change node_observe_result(struct node_view *view, const struct cluster *cluster,
                                         const struct pg_result *result, int64_t now_us);

#endif
