/*
 * stall.h - does a primary still get on, and do its clients commit? Nothing ends their sessions before it has asked.
 *
 * raftmgrd's own session may hang or be missing while the server works. So the WAL that reaches its standbys counts
 * too.
 */
#ifndef RAFTMGR_CORE_NODE_STATE_STALL_H
#define RAFTMGR_CORE_NODE_STATE_STALL_H

#include "core/types.h"

#define STALL_ABSENCE_US INT64_C(2000000)    /* a daemon has a turn each second */
#define STALL_SIGN_LASTS_US INT64_C(5000000) /* a sign of progress that is younger is expected to go on */
#define STALL_RECONNECT_US INT64_C(3000000)  /* for a standby, after such a stall */

struct stall_memory {
    struct lsn sent;         /* the most WAL that a standby has received from this server */
    int64_t sent_at_us;      /* when that last grew */
    int64_t observed_at_us;  /* the turn before this one */
    int64_t awake_at_us;     /* when raftmgrd itself has last come back from a stall */
    int64_t committed_at_us; /* a client has committed after this moment; 0: none was seen to */
    struct lsn flushed;      /* the server's own flush position, */
    int64_t flushed_at_us;   /* and when it last grew */
    uint64_t next_xid;       /* at that moment */
    int64_t ended_at_us;     /* when a transaction has last ended together with a flush, whoever ran it */
    int64_t stood_at_us;     /* when it was last in a stall long enough for its standbys to disconnect */
    int64_t frozen_at_us;    /* the same without any sign of progress, */
    int64_t frozen_since_us; /* and since when such stalls have followed each other closely */
    uint32_t streams;        /* how many synchronous standbys stream, */
    int64_t lost_at_us;      /* and when that number last fell; 0: WAL has been flushed since */
};

static inline int64_t stall_later(int64_t left_us, int64_t right_us)
{
    return left_us > right_us ? left_us : right_us;
}

#endif
