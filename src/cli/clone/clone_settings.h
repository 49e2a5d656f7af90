/*
 * clone_settings.h - what `rmctl standby clone` was told about the new standby, until `rmctl standby register` hands it
 * to the cluster: its upstream, and its delay.
 *
 * They take effect only when the standby streams and is registered. If one of them is refused then, the node is a
 * standby all the same.
 */
#ifndef RAFTMGR_CLI_CLONE_SETTINGS_H
#define RAFTMGR_CLI_CLONE_SETTINGS_H

#include "cli/command.h"

struct clone_settings {
    int32_t upstream_id;  /* 0: the primary, or as in raftmgr.conf */
    char apply_delay[32]; /* "": as in raftmgr.conf */
};

/* Keeps them in the state directory, in place of those of an earlier clone. A failure is told, with the way out. */
void clone_settings_save(const struct clone_settings *settings, const char *state_directory);

/* After the registration: sets them for this node, and forgets them. Options of this command line win. A failure is
 * told, with the way out. True: the node streams from another standby now. */
bool clone_settings_hand_over(struct cli *cli);

#endif
