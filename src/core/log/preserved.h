/*
 * preserved.h - which WAL of one data directory the past elections had to preserve (G3.16).
 *
 * A node that returns with WAL beyond a fork needs this to tell lost commits from WAL that no client saw committed. It
 * is a part of the agreed state from format 5 on, because the node may get a snapshot in place of the elections.
 */
#ifndef RAFTMGR_CORE_LOG_PRESERVED_H
#define RAFTMGR_CORE_LOG_PRESERVED_H

#include "core/types.h"

struct cluster;
struct member;

/* How much of the WAL that a directory has on one timeline must be on each later primary. */
enum preservation {
    PRESERVES_NOTHING,   /* a loss was accepted, or nothing is known of that timeline */
    PRESERVES_CONFIRMED, /* the WAL that the synchronous standbys have confirmed */
    PRESERVES_ALL,
};

/* In both bit sets, bit n stands for the timeline `newest` - n. */
struct preserved {
    struct directory_id directory;
    struct timeline newest; /* the last timeline whose primary was replaced */
    uint64_t confirmed;     /* timelines with at least PRESERVES_CONFIRMED */
    uint64_t all;           /* timelines with PRESERVES_ALL */
};

/* What the next election means for one member. ELECT overwrites the state that this is derived from. */
struct election_terms {
    struct directory_id directory; /* of that member */
    int32_t old_primary;
    struct timeline old_timeline;
    enum preservation preserves;
};

struct election_terms preserved_next_terms(const struct cluster *cluster, const struct member *member);
/* Records the ELECT that has just been applied to `cluster`. `terms` are from the state before it. */
void preserved_record_election(struct preserved *preserved, const struct cluster *cluster,
                               const struct election_terms *terms);
enum preservation preserved_find(const struct preserved *preserved, struct directory_id directory,
                                 struct timeline timeline);

#endif
