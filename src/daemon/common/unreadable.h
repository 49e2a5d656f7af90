/* unreadable.h - tells the log of messages of other members that cannot be decoded, without flooding it. */
#ifndef RAFTMGR_DAEMON_COMMON_UNREADABLE_H
#define RAFTMGR_DAEMON_COMMON_UNREADABLE_H

#include "base/base.h"

struct unreadable {
    int64_t told_at_us; /* 0: never */
    uint64_t count;     /* of messages since then */
};

/* Counts one message. Returns whether it has written a line: for the first one, and then once a minute. */
bool unreadable_note(struct unreadable *unreadable, uint64_t raft_id, const char *error, int64_t now_us);

#endif
