/* manager_begin.h - starts the manager of a daemon whose node is a member, or has just become one. */
#ifndef RAFTMGR_DAEMON_MANAGER_BEGIN_H
#define RAFTMGR_DAEMON_MANAGER_BEGIN_H

#include "member/manager.h"

/* manager_init(), but the problems that the manager was told before stay. */
void manager_begin(struct manager *manager, const struct manager_config *config, const struct ports *ports);

#endif
