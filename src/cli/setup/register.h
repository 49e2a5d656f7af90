/* register.h - what `rmctl migrate` needs of the commands that register a node. */
#ifndef RAFTMGR_CLI_REGISTER_H
#define RAFTMGR_CLI_REGISTER_H

#include "cli/command.h"

/* rmctl primary register. may_restart: see first_restart.h. */
int register_primary(struct cli *cli, bool may_restart, struct err *err);

#endif
