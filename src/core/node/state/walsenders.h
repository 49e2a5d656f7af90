/* walsenders.h - what a member remembers of the connections that receive WAL from its server. */
#ifndef RAFTMGR_CORE_NODE_STATE_WALSENDERS_H
#define RAFTMGR_CORE_NODE_STATE_WALSENDERS_H

#include "core/types.h"

/*
 * The oldest commit that waits for the standbys. Its session may have chosen remote_apply, which no view shows. But a
 * commit that keeps waiting after the standbys have flushed it can only wait for their replay.
 */
struct waiting_commit {
    uint64_t mark;         /* pg_status.waiting_commit */
    struct lsn end;        /* the server's end of WAL in the first status query that showed it */
    int64_t flushed_at_us; /* the first query in which enough standbys had flushed that; 0: none did */
};

/* How a standby's replay holds commits up. Replay that no commit waits for may stand still for ever. */
struct replay_watch {
    struct lsn replayed;
    int64_t holds_since_us; /* the first query since that last grew in which a commit waited for it; 0: none */
    int64_t held_at_us;     /* the last such query */
    int64_t given_up_at_us; /* when that had lasted too long; 0: never, or the replay has caught up since */
    bool awaits_query;      /* the standby has reported a query that conflicts, since `replayed` last grew */
};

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
    struct replay_watch replay;
};

#endif
