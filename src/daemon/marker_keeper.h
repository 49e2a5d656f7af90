/*
 * marker_keeper.h - gives each primary that the high-water mark names a marker (pg/files/run_marker.h).
 *
 * The child of a thread writes it (base/disk_child.h). So the loop does not wait for the data disk just after a
 * promotion, the daemon can end while that disk is frozen, and no hook inherits the umask 0 of the mkdir(). A failed
 * write is repeated with the next status. It is not reported, because a missing marker is no evidence.
 */
#ifndef RAFTMGR_DAEMON_MARKER_KEEPER_H
#define RAFTMGR_DAEMON_MARKER_KEEPER_H

#include "core/settings/settings.h"
#include "member/manager.h"

/* Call after every turn of a data node's manager. */
void marker_keeper_turn(const struct manager *manager, const struct settings *settings);

#endif
