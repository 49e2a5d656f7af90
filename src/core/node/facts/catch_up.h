/* catch_up.h - from which standby this one catches up. */
#ifndef RAFTMGR_CORE_NODE_FACTS_CATCH_UP_H
#define RAFTMGR_CORE_NODE_FACTS_CATCH_UP_H

#include "core/node/state/view.h"

/* The member follows the current primary, so its WAL lies on that primary's history (G3.12), and it is not stuck. */
bool catch_up_may_use(const struct cluster *cluster, const struct node_view *view, const struct member *member);
/* Returns the standby to stream from in place of the primary, or NULL. */
const struct member *catch_up_source(const struct cluster *cluster, const struct node_view *view);

#endif
