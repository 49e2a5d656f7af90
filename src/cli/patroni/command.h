/* command.h - rmctl migrate for a host of Patroni. */
#ifndef RAFTMGR_CLI_PATRONI_COMMAND_H
#define RAFTMGR_CLI_PATRONI_COMMAND_H

#include "cli/command.h"

/* Whether the command line means Patroni. Without an argument, and with any file of repmgr, it does not. */
bool patroni_is_meant(const struct options *options);
int patroni_migrate(struct cli *cli, struct err *err);

#endif
