/*
 * frozen.h - whether a write would wait for a snapshot. Housekeeping asks first, and is put off: the loop goes on
 * answering. A freeze that begins after the question is for daemon/disk_calls.h.
 */
#ifndef RAFTMGR_DAEMON_COMMON_FROZEN_H
#define RAFTMGR_DAEMON_COMMON_FROZEN_H

#include "core/settings/settings.h"

enum frozen_place { FROZEN_DATA, FROZEN_STATE, FROZEN_PLACES };

/* Takes 20 ms at most, and changes no file. */
bool frozen_now(const struct settings *settings, enum frozen_place place);

#endif
