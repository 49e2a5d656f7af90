/*
 * confirmed.h - the second line of defence (G3.16): which of this node's WAL each later primary must have.
 *
 * Most WAL beyond a fork was never acknowledged, and a rewind may remove it. But by G3 an election keeps all WAL of a
 * standby without which it could not take place, and all that k standbys of a requirement had. If such WAL is beyond
 * the fork nevertheless, commits are lost: by a fault of raftmgr, or because a disk has forgotten what it had flushed.
 * The node works this out by itself, from the entries that it applies. It believes no position of the leader or the
 * winner.
 */
#ifndef RAFTMGR_CORE_NODE_CONFIRMED_H
#define RAFTMGR_CORE_NODE_CONFIRMED_H

#include "core/log/command.h"

struct confirmed {
    struct directory_id directory; /* this node's, by the log */
    struct timeline since;      /* each election from this timeline on had to keep all its WAL; 0: the last did not */
    struct wal_point held;      /* k standbys of the requirements have replayed its timeline so far; 0: not known */
    struct directory_id missed; /* this data directory was found to have such WAL beyond the fork; 0: none was */
    /* What the next ELECT would mean, by the state before it. */
    int32_t replaces;
    struct timeline leaves;
    bool keeps_all;
    bool may_lose; /* an operator or durability = async has accepted a loss */
};

struct node_view;

/* A command of this kind was applied. COMMAND_COUNT: a snapshot was, so entries may be missed. */
void confirmed_observe_state(struct node_view *view, const struct cluster *cluster, enum command_kind kind);
/* Before a turn decides, and after the reports are linked. */
void confirmed_observe_reports(struct node_view *view, const struct cluster *cluster);
/* The node has found out that it must keep its present data directory. The log may not say so yet. */
bool confirmed_are_missed(const struct node_view *view);

#endif
