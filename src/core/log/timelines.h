/*
 * timelines.h - which timelines the log gave out, and which WAL is the cluster's own (R9, R36; decision 0013).
 */
#ifndef RAFTMGR_CORE_LOG_TIMELINES_H
#define RAFTMGR_CORE_LOG_TIMELINES_H

#include "core/types.h"

#define KNOWN_TIMELINES_MAX 32 /* timelines given out that are remembered */

struct cluster;

/* A timeline that the log gave out to one promotion. All its WAL in the cluster comes from that promotion (R9). */
struct known_timeline {
    struct timeline timeline;
    int32_t node_id;        /* the node that got it: no other node is a primary on it */
    struct timeline parent; /* of the last record before it; 0: the founder's own */
    struct lsn begin;       /* where it begins, as PROMOTED reported it; 0: not known to the log */
    uint64_t stamp;         /* of its first record (struct history_row), likewise */
    struct lsn floor;       /* format 5: the elected position. A timeline that begins lower is not this one */
};

/* What is remembered of a timeline that was given out; NULL for any other. */
const struct known_timeline *cluster_known_timeline(const struct cluster *cluster, struct timeline timeline);
/* This timeline is the founder's, or an ELECT gave it out. Any other was created by hand, or is not known here yet. */
bool cluster_gave_out(const struct cluster *cluster, struct timeline timeline);
/* The same, but another node's timeline does not count, as far as the log remembers its node. */
bool cluster_gave_to(const struct cluster *cluster, int32_t node_id, struct timeline timeline);
/* A node has begun a new epoch, and has not been elected in it yet (R18). */
bool cluster_awaits_first_election(const struct cluster *cluster);
/* That node is this one. Its data is all that is left, so its WAL counts even after a promotion by hand. */
bool cluster_adopts_wal_of(const struct cluster *cluster, int32_t node_id);
/* This timeline counts only because a new epoch accepts all WAL of its first node. It may have been created by hand. */
bool cluster_adopted_timeline(const struct cluster *cluster, struct timeline timeline);
/*
 * RESERVE may take this number out of use. A number far above all others does not come from a promotion in this
 * cluster. If it were reserved, every later winner would have to create placeholders for all numbers up to it (G6).
 */
bool cluster_may_reserve(const struct cluster *cluster, struct timeline timeline);
/*
 * Is this WAL the cluster's own, as far as the log can tell? `timeline` is the timeline of its last record, `history`
 * the history of that timeline. Each timeline in it must have been given out, must come from the parent that it was
 * given out for, and must begin at the position and with the record that its winner reported.
 *
 * Other WAL is foreign: it does not count or rank, a server with it cannot follow another one, and it may be
 * overwritten (R36). The answer is valid for timelines up to timeline_max. For timeline 0, which means unknown, it is
 * always true.
 */
bool cluster_owns_wal(const struct cluster *cluster, const struct history *history, struct timeline timeline);
/* The row of the history after which such foreign WAL begins. NULL: there is none, or it begins before all rows. */
const struct history_row *cluster_leaves_wal_at(const struct cluster *cluster, const struct history *history,
                                                struct timeline timeline);

#endif
