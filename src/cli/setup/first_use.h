/* first_use.h - a new node is set up as repmgr's quick start says: its repmgr.conf becomes a raftmgr.conf. */
#ifndef RAFTMGR_CLI_FIRST_USE_H
#define RAFTMGR_CLI_FIRST_USE_H

#include "cli/command.h"
#include "pg/repmgr/repmgr_cluster.h"

/* Whether -f names a repmgr.conf, and this host has no raftmgr.conf. A node that joins then reads an invitation. */
bool first_use_applies(const struct cli *cli);

/*
 * cli_load_settings() for the first command on a node. If first_use_applies(), raftmgr.conf and the secret are made
 * first. With --dry-run nothing is written, and the settings are those of the file that would be made.
 * ERR_REFUSED: the node belongs to a repmgr cluster.
 */
int first_use_load_settings(struct cli *cli, enum repmgr_role role, struct err *err);

#endif
