/*
 * slow_archive.h - makes a standby stream when its restore_command is too slow to catch up, or hangs (G7.15).
 *
 * PostgreSQL connects to its upstream only after restore_command has failed. As long as the primary archives faster
 * than that command delivers, it never fails, and the standby confirms no commit. So the command is turned off until
 * the server has tried to stream. A server that is starting cannot confirm new settings, so it is restarted for that.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_SLOW_ARCHIVE_H
#define RAFTMGR_CORE_NODE_STATE_SLOW_ARCHIVE_H

#include "base/base.h"

struct slow_archive {
    bool bypassed;       /* restore_command is to be off */
    uint32_t bypasses;   /* since the server last streamed */
    int64_t since_us;    /* when the current period of observation began; 0: there is none */
    uint64_t lag_before; /* the bytes that replay was behind the primary at that moment */
};

#endif
