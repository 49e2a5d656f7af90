/* parameter_room.h - the check of a parameter that PostgreSQL cannot make, because it does not know the cluster. */
#ifndef RAFTMGR_CONTROL_PARAMETER_ROOM_H
#define RAFTMGR_CONTROL_PARAMETER_ROOM_H

#include "base/err.h"
#include "core/log/cluster.h"

/* Each standby needs a walsender and a slot. The server would start with fewer, and standbys could not connect.
 * ERR_REFUSED. */
int parameter_room_check(const struct cluster *cluster, const struct shared_parameter *row, struct err *err);

#endif
