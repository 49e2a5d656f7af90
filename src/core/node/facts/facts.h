/*
 * facts.h - questions about the view and the agreed state. No function in this folder changes the view or the plan.
 *
 * This header has the questions about the node's own server, which nearly all rules ask. Each other topic has its own.
 */
#ifndef RAFTMGR_CORE_NODE_FACTS_FACTS_H
#define RAFTMGR_CORE_NODE_FACTS_FACTS_H

#include "core/node/state/turn.h"
#include "core/words/wait.h"

#define NODE_MIX_BEGIN UINT64_C(14695981039346656037)

/* The limit of this row of wait.def. */
int64_t node_limit_us(const struct node_turn *turn, enum wait_kind kind);
/* Adds a text to a hash, such as pg_conf.source. The hash begins as NODE_MIX_BEGIN. */
uint64_t node_mix_text(uint64_t mix, const char *text);
/* Returns whether any process of a server runs, orphans included. */
bool node_pg_runs(const struct pg_status *pg);
/* This action runs, or no status query has shown its effect yet. */
bool node_acts(const struct node_view *view, enum act_kind kind);
/* The running step of a start in place has taken less than primary_start_timeout, or than least_us. */
bool node_starts_in_time(const struct node_turn *turn, int64_t least_us);
/* The running action may make a primary of the server at any moment. */
bool node_may_become_primary(const struct node_view *view);
/* The settings file names no upstream under the current token, it is in force, and no WAL receiver is left. */
bool node_detached(const struct node_turn *turn);
/* This server's WAL is of a timeline that the applied state has not reserved (R26). */
bool node_timeline_unknown(const struct cluster *cluster, const struct pg_status *pg);
/* The data directory is another PostgreSQL system's, so none of its WAL is this cluster's. */
bool node_other_system(const struct cluster *cluster, const struct pg_status *pg);
/* The server is writable or may become so, whatever its state is called. */
bool node_may_write(const struct node_view *view);
/* The server of the elected node is on its new timeline, and that begins before the elected position. */
bool node_promoted_early(const struct node_turn *turn);
/*
 * Commits may wait for a standby: the log or the settings file says so. During a change only one of them does. A fast
 * shutdown would then show commits that the failover may lose (R47).
 */
bool node_commits_may_wait(const struct cluster *cluster, const struct pg_status *pg);
/* A failover is open, and may wait for this standby: for its report, or for it to confirm the first commits. */
bool node_is_awaited(const struct node_turn *turn);
/* During this failover no session has confirmed the server's settings in time (closed.c). */
bool node_closed(const struct node_turn *turn);
/* The data is a copy from a backup, and has not streamed from this primary yet. */
bool node_has_unproved_backup(const struct node_turn *turn);
/* The primary's own report, if it is about the token and timeline that the log names; otherwise NULL. */
const struct report *node_primary_report(const struct node_turn *turn);
/* The settings file names the present primary under its token, or another standby that follows it. */
bool node_follows(const struct cluster *cluster, const struct pg_status *pg);
/* Whether the active primary's server has last run as a standby, but without any source of WAL. */
bool node_replayed_own_wal(const struct node_view *view, const struct cluster *cluster);
/* Returns whether the log counts on a standby for each commit, and so would need a LAPSE after an override. */
bool lapse_is_unrecorded(const struct cluster *cluster);

#endif
