/* trust.h - tries commands on a copy of the state before they are proposed. */
#ifndef RAFTMGR_MEMBER_TRUST_H
#define RAFTMGR_MEMBER_TRUST_H

#include "member/manager.h"

/* manager_try() for a command that follows `first`, which may be NULL. */
int manager_try_after(const struct manager *manager, const struct command *first, const struct command *command,
                      struct err *err);

#endif
