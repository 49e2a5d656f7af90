/* conf.h - raftmgr's settings for the server in each role. */
#ifndef RAFTMGR_CORE_NODE_STEPS_CONF_H
#define RAFTMGR_CORE_NODE_STEPS_CONF_H

#include "core/node/state/turn.h"

/* A winner with a torn record takes the standbys that may have it too out of the names, until they follow. */
void node_conf_await_torn(const struct node_turn *turn, struct pg_conf *conf);
/* The standby must not use restore_command yet, since the archive may have WAL that the primary's history has left. */
bool node_shuns_archive(const struct node_turn *turn);
/* Settings of a server without upstream, under the current token. */
void node_conf_detached(const struct node_turn *turn, struct pg_conf *conf);
/* Points the settings at this member's server, as the log describes both ends. */
void node_conf_from(const struct node_turn *turn, const struct member *from, struct pg_conf *conf);
/* Settings of a standby that streams from the present primary. */
void node_conf_follow(const struct node_turn *turn, struct pg_conf *conf);
/* Settings of the running primary. After a start in place they keep clients out until the standbys have its WAL. */
void node_conf_primary(const struct node_turn *turn, struct pg_conf *conf);
/* Settings of a standby that follows the primary already. It may stream from another standby (facts/upstream.c). */
void node_conf_stream(const struct node_turn *turn, struct pg_conf *conf);

#endif
