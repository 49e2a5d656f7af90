/*
 * staleness.h - whether a standby's readers see data that a serving primary has left far behind.
 *
 * The standby keeps one position of the primary as a mark, and takes the next one when it has received that. So an idle
 * primary, slow replay and a query that holds replay up change nothing. A standby that has missed a mark stays stale
 * until it has replayed a new one in time.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_STALENESS_H
#define RAFTMGR_CORE_NODE_STATE_STALENESS_H

#include "core/types.h"

#define STALE_AFTER_S 30

struct staleness {
    struct lsn mark;
    int64_t due_us; /* when the standby should have the mark; 0: this daemon has set none yet */
    bool missed;    /* it has missed a mark, and has not caught up since */
    bool stale;     /* and a primary is known to serve now */
    bool given_up;  /* commits with remote_apply stop waiting for its replay, so readers would miss their own writes */
};

#endif
