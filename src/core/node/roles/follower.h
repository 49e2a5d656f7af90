/* follower.h - what follower_repair.c does for the role of a data node in a standby cluster. */
#ifndef RAFTMGR_CORE_NODE_ROLES_FOLLOWER_H
#define RAFTMGR_CORE_NODE_ROLES_FOLLOWER_H

#include "core/node/state/turn.h"

/* Names the state, and the reason that belongs to it. */
void follower_because(struct node_turn *turn, enum source_state state);
/* The newest look comes from the host that the server uses, or has used last. */
bool follower_used_host(const struct node_turn *turn);
/* They also demand of it what that look would. */
bool follower_used_login(const struct node_turn *turn);
/* The settings that point the server at the host of the newest look, or at the archive. */
void follower_conf(const struct node_turn *turn, struct pg_conf *conf);
/* A server of the right system answers, so it can be copied. */
bool follower_has_source(const struct node_turn *turn);
/* Claims the right to replace this node's data. Returns true when it has that, and another copy remains meanwhile. */
bool follower_may_replace_data(struct node_turn *turn);
/* Gives that right back, once the plan shows that the node does not need it any more. */
void follower_end_repair(struct node_turn *turn);
/* Plans a rewind or a clone from the source. */
void follower_want_copy(struct node_turn *turn, enum act_kind kind);
/* These return true if the plan repairs a node that has diverged, or that has no complete data. */
bool follower_rewinds(struct node_turn *turn);
bool follower_completes_data(struct node_turn *turn);

#endif
