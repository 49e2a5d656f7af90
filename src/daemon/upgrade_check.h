/* upgrade_check.h - `raftmgrd --check-upgrade`: may this release replace the one that has run on this host? */
#ifndef RAFTMGR_DAEMON_UPGRADE_CHECK_H
#define RAFTMGR_DAEMON_UPGRADE_CHECK_H

#include "core/settings/settings.h"

/*
 * Judges by this node's Raft log, which the earlier daemon may still be writing. Changes nothing. Returns 0 if the
 * upgrade may go ahead, -ERR_REFUSED with the operator's step, or the error that has kept the log from being read.
 */
[[nodiscard]] int upgrade_check_host(const struct settings *settings, struct err *err);

#endif
