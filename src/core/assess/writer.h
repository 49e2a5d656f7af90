/* writer.h - has the primary that a failover replaces surely stopped writing (G1)? */
#ifndef RAFTMGR_CORE_ASSESS_WRITER_H
#define RAFTMGR_CORE_ASSESS_WRITER_H

#include "core/assess/assess.h"

/* It has said so, its host is off, or its lease has ended. The setting fence_wait makes no difference here. */
bool writer_has_stopped(const struct cluster *cluster, const struct assessment *members);

#endif
