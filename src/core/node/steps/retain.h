/* retain.h - what an action has to keep for the archive and for logical slots. */
#ifndef RAFTMGR_CORE_NODE_STEPS_RETAIN_H
#define RAFTMGR_CORE_NODE_STEPS_RETAIN_H

#include "core/node/state/view.h"

/* Tells a start or a rewind which WAL it has to keep. Other actions are not changed. */
void gap_protect(const struct node_view *view, struct pg_action *action);
/* Orders which failover slots of the stopped server are to be copies when it starts as a standby. */
void logical_plan_start(const struct cluster *cluster, const struct node_view *view, struct slot_plan *plan);

#endif
