/* register.h - what `rmctl migrate` needs of the commands that register a node. */
#ifndef RAFTMGR_CLI_REGISTER_H
#define RAFTMGR_CLI_REGISTER_H

#include "cli/command.h"

/* rmctl primary register. may_restart: see first_restart.h. */
int register_primary(struct cli *cli, bool may_restart, struct err *err);

/* For a registered node: from now on only raftmgrd may start the server, also at a boot. Warns if that fails. */
void register_take_server(const struct settings *settings);

#endif
