/* restart.h - may an operator have PostgreSQL restarted on this member now? */
#ifndef RAFTMGR_CORE_OPERATE_RESTART_H
#define RAFTMGR_CORE_OPERATE_RESTART_H

#include "core/operate/sight.h"

enum restart_obstacle {
    RESTART_MAY_BEGIN,
    RESTART_IS_SILENT,
    RESTART_IS_DOWN, /* raftmgrd starts a server that is down by itself */
    RESTART_IN_OPERATION,
    RESTART_HAS_TROUBLE,
    RESTART_IS_LAST_COPY,
};

/* `report` is the member's current one, or NULL. */
enum restart_obstacle restart_find_obstacle(const struct cluster *cluster, const struct report *report);

#endif
