/* continuity.h - questions about a blind spot. state/continuity.h explains it. */
#ifndef RAFTMGR_CORE_NODE_FACTS_CONTINUITY_H
#define RAFTMGR_CORE_NODE_FACTS_CONTINUITY_H

#include "core/node/state/view.h"

/* Returns whether this node is the active primary of the agreed state. */
bool continuity_is_of_primary(const struct node_view *view, const struct cluster *cluster);
/* Every acknowledged commit is on a standby too, whose slot keeps its last record on the primary. */
bool continuity_is_synchronous(const struct cluster *cluster);
/* This record of another node is missing here, and lies in the blind spot. */
bool continuity_hides(const struct node_view *view, struct wal_record record);
/* The primary has removed this standby's last record, and nothing shows that it has ever had that record. */
bool continuity_doubts(const struct node_view *view, const struct cluster *cluster);

#endif
