/* walsenders.h - what a member remembers of the connections that receive WAL from its server. */
#ifndef RAFTMGR_CORE_NODE_STATE_WALSENDERS_H
#define RAFTMGR_CORE_NODE_STATE_WALSENDERS_H

#include "core/types.h"

/* When a walsender of this node's server last received a reply from its standby. */
struct walsender_reply {
    int32_t pid;
    int64_t replied_us;     /* as the server shows it */
    int64_t at_us;          /* when that last changed */
    int64_t owed_since_us;  /* the first status query since then that showed unconfirmed WAL; 0: none did */
    struct lsn owed;        /* the server's end of WAL in that query */
    struct lsn flushed;     /* what the standby has confirmed */
    int64_t stuck_since_us; /* the first query since that last grew which showed unconfirmed WAL; 0: none did */
    struct lsn stuck_below; /* the server's end of WAL in that query */
};

#endif
