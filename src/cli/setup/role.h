/* role.h - the rights of raftmgr's role, when a cluster is founded: --superuser gives them, or they are named. */
#ifndef RAFTMGR_CLI_SETUP_ROLE_H
#define RAFTMGR_CLI_SETUP_ROLE_H

#include "cli/command.h"

/* For the primary of these settings. A failure is a warning: the cluster can be founded, and its status goes on naming
 * what the role lacks. */
void role_give_rights(const struct cli *cli, const struct settings *settings);

#endif
