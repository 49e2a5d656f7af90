/* config.h - what the commands that change settings share. */
#ifndef RAFTMGR_CLI_OPERATE_CONFIG_H
#define RAFTMGR_CLI_OPERATE_CONFIG_H

#include "cli/command.h"

/* What the daemon cannot check: it needs libpq, or this host's other clusters. ERR_CONFIG, ERR_REFUSED. */
int config_check_value(struct cli *cli, const char *name, const char *value, struct err *err);

/* Reads the file of a later import now, while the command still has root's rights and its working directory. */
void config_import_read_ahead(const char *path);

#endif
