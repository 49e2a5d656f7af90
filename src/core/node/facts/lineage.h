/* lineage.h - whether a standby's WAL lies on the primary's timeline history (G3.7, G3.9). standby.c acts on that. */
#ifndef RAFTMGR_CORE_NODE_FACTS_LINEAGE_H
#define RAFTMGR_CORE_NODE_FACTS_LINEAGE_H

#include "core/node/state/turn.h"

enum comparison { COMPARE_UNKNOWN, COMPARE_FOLLOW, COMPARE_DIVERGED };

bool standby_is_written_off(const struct node_turn *turn);
/* Its settings name the present primary, and nothing shows that its WAL has left that history since. */
bool standby_is_attached(const struct node_turn *turn);
struct fork standby_fork_from(const struct pg_status *pg, const struct report *primary);
/* Its history may equal the primary's for different WAL, because of a promotion by hand. */
bool standby_may_be_twin(const struct node_turn *turn);
/* Compares the two histories. The result is unknown while the standby's end of WAL can still move. */
enum comparison standby_compare_wal(const struct node_turn *turn);
/* This standby follows the old primary of a switchover, whose WAL the elected target has whole (G5.4). */
bool node_follows_predecessor(const struct node_turn *turn);

#endif
