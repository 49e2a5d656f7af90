/* inherited.h - tells an operator what becomes of that which an earlier cluster has left (core/settings/inheritance.h).
 */
#ifndef RAFTMGR_CONTROL_INHERITED_H
#define RAFTMGR_CONTROL_INHERITED_H

#include "control/request.h"

/* A founding takes it over, as far as it can. */
void inherited_tell_taken(struct request *request, const struct inheritance *found);
/* This node has joined a cluster, whose parameters and rules take the place of these. */
void inherited_tell_replaced(struct request *request, const struct inheritance *found);

#endif
