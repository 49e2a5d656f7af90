/* wal_held.h - the one order of "which data directory has more WAL": for elections, overrides and a lone survivor. */
#ifndef RAFTMGR_CORE_WAL_WAL_HELD_H
#define RAFTMGR_CORE_WAL_WAL_HELD_H

#include "core/types.h"

struct wal_held {
    struct timeline timeline;
    struct lsn end;
    bool wrote; /* it wrote this timeline, and `end` may be only its last checkpoint: no other has more of it (R18) */
};

/* Above 0: the left one has more. 0: both have the same. */
static inline int wal_held_cmp(struct wal_held left, struct wal_held right)
{
    if (left.timeline.no != right.timeline.no)
        return left.timeline.no > right.timeline.no ? 1 : -1;
    if (left.wrote != right.wrote)
        return left.wrote ? 1 : -1;
    return lsn_cmp(left.end, right.end);
}

/* The same order for two exact positions. */
static inline int wal_point_cmp(struct wal_point left, struct wal_point right)
{
    return wal_held_cmp((struct wal_held){ .timeline = left.timeline, .end = left.lsn },
                        (struct wal_held){ .timeline = right.timeline, .end = right.lsn });
}

#endif
