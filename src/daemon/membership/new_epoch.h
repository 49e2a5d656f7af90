/*
 * new_epoch.h - begins the cluster anew on this member alone, after its majority was lost for good (R18).
 *
 * The new epoch is durable first. Then the daemon executes itself again, makes its Raft log its own, and leads alone.
 * The manager proposes BEGIN_ANEW before its HELLO. That removes the other members, and the ordinary rules make this
 * node's server the primary. A daemon that dies in between continues at its next start.
 */
#ifndef RAFTMGR_DAEMON_NEW_EPOCH_H
#define RAFTMGR_DAEMON_NEW_EPOCH_H

#include "daemon/membership/identity.h"

/* Makes the new epoch durable. The daemon has to execute itself again. */
int new_epoch_begin(struct identity *identity, const struct stays *stays, struct err *err);
/* Before the Raft log in this directory is opened: makes this member its only voter, if a new epoch has just begun. */
int new_epoch_open_log(struct identity *identity, const char *directory, struct err *err);

#endif
