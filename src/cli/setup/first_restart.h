/* first_restart.h - a server that ran before raftmgrd did gets the fence module only by a restart. */
#ifndef RAFTMGR_CLI_SETUP_FIRST_RESTART_H
#define RAFTMGR_CLI_SETUP_FIRST_RESTART_H

#include "cli/command.h"

/* Restarts the server if nobody uses it, or if the operator agrees on a terminal. Otherwise first_restart_announce().
 */
void first_restart(struct cli *cli);

/* Says that the cluster will restart this node's server (core/operate/updates.h), and how to choose the moment. */
void first_restart_announce(const struct cli *cli);

#endif
