/* slots.h - what is known about the replication slots of this node's server. care/slots.c moves them. */
#ifndef RAFTMGR_CORE_NODE_FACTS_SLOTS_H
#define RAFTMGR_CORE_NODE_FACTS_SLOTS_H

#include "core/node/state/view.h"

#define SLOTS_EVERY_US (20 * 1000000LL)
#define SLOTS_AGAIN_US 1000000LL /* the pause after a failure, instead of SLOTS_EVERY_US */
#define SLOTS_TRIES 5            /* failures in a row with the short pause */

/* A client that is away for so long has not only lost its connection for a moment. */
#define SLOT_IDLE_US INT64_C(30000000)

/* A session has shown the slots that the running server has now. */
bool slots_are_known(const struct pg_status *pg);
/* The member whose slot this is; NULL: none. */
const struct member *slots_find_member(const struct cluster *cluster, const char *name);
/* Before this position the member needs no WAL of this server. 0: not known, so it counts as away. */
struct lsn slots_released_by(const struct cluster *cluster, const struct node_view *view, const struct member *member);
/* A number that changes with the set of slots that this node should have. */
uint64_t node_slots(const struct cluster *cluster, int32_t node_id);

#endif
