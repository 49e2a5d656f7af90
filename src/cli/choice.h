/* choice.h - which of this host's clusters a call of rmctl means. */
#ifndef RAFTMGR_CLI_CHOICE_H
#define RAFTMGR_CLI_CHOICE_H

#include "cli/command.h"

/* Fills cli->cluster from --cluster, or from the variable unless -f is given. ERR_USAGE. */
int choice_read(struct cli *cli, struct err *err);

/*
 * Without a name, takes the only cluster. Among several, a command that only reads gets the default one. cli->cluster
 * stays empty on a host that has none. ERR_USAGE: a name is needed. ERR_CONFIG: the host has no such cluster.
 */
int choice_make(struct cli *cli, struct err *err);

/* cli->cluster becomes the cluster of this file. Advice names it from now on, if a command needs the name. */
void choice_follow_config(struct cli *cli, const char *path);

#endif
