/* config.h - what the commands that change settings share. */
#ifndef RAFTMGR_CLI_OPERATE_CONFIG_H
#define RAFTMGR_CLI_OPERATE_CONFIG_H

#include "cli/command.h"

/* The check of a setting that needs libpq, which the requests of the daemon do not have. ERR_CONFIG. */
int config_check_value(struct cli *cli, const char *name, const char *value, struct err *err);

#endif
