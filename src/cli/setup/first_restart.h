/* first_restart.h - the server of a new cluster ran before raftmgrd did, so only a restart gives it the fence module.
 */
#ifndef RAFTMGR_CLI_SETUP_FIRST_RESTART_H
#define RAFTMGR_CLI_SETUP_FIRST_RESTART_H

#include "cli/command.h"

/* Restarts the server if fence_module is on and nobody uses it. Otherwise it says how. */
void first_restart(struct cli *cli);

#endif
