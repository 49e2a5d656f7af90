/*
 * catch_up.h - a standby that needs WAL or history files which the primary lacks gets them from another standby
 * (G7.15).
 *
 * It streams from that standby as a cascaded one does (upstream.c), and returns to the primary when it has caught up.
 * Only if no member can help does it need a clone.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_CATCH_UP_H
#define RAFTMGR_CORE_NODE_STATE_CATCH_UP_H

#include "core/types.h"

struct catch_up {
    struct token token;               /* of the primary that all of this is about */
    int32_t source;                   /* the node to stream from; 0: none */
    struct lsn until;                 /* the primary's end of WAL when the source was chosen */
    struct lsn read_end;              /* of the WAL on disk when the server last stood; 0: it may have moved since */
    int64_t progress_at_us;           /* when the source was chosen, or last delivered WAL */
    int64_t retry_at_us[MEMBERS_MAX]; /* for members that have delivered nothing, by index in cluster->members */
};

#endif
