/*
 * ranking.h - which member should be the next primary, and why each other member is not.
 */
#ifndef RAFTMGR_CORE_ASSESS_RANKING_H
#define RAFTMGR_CORE_ASSESS_RANKING_H

#include "core/assess/assess.h"
#include "core/log/coverage.h"

#define RANKING_COPY_BYTES (16u << 20) /* a standby that is preferred, but lacks so much WAL, copies it in a moment */

struct ranking {
    bool covered;           /* the members that have reported hold every acknowledged commit, except for a loss within
                               maximum_lag_on_failover (async) or one that operators accepted */
    bool less;              /* every member that has reported holds less than operators agreed to keep: no winner */
    bool want_primary_data; /* the standbys alone are not enough: the old primary must report its end of WAL */
    int32_t winner;         /* node id, 0: none */
    int32_t furthest;       /* node id of the most advanced member, 0: none; differs from winner if it may not lead */
    struct timeline timeline;
    struct lsn position;                /* of the furthest */
    enum verdict verdicts[MEMBERS_MAX]; /* by index in cluster->members */
};

/*
 * Ranks the members by their reports under the current fence (token of the reports = fence_token).
 * preferred: node id that wins among equals (the switchover's target), 0: none.
 * avoid: bit mask, by index, of members that just failed under an earlier token. They come last among equals.
 * async_lsn: the primary's LSN at its last lease renewal, if durability is async and the only requirement is {none; 0}.
 * 0: not async, the synchronous rule applies.
 */
void ranking_make(const struct cluster *cluster, const struct assessment *assessment, struct token fence_token,
                  int32_t preferred, uint32_t avoid, struct lsn async_lsn, struct ranking *ret_ranking);

/* Where two members have the same WAL, the left one (index in cluster->members) is preferred to the right one. */
bool ranking_prefers(const struct cluster *cluster, const struct assessment *assessment, uint32_t left, uint32_t right);

/*
 * The most advanced member of those that have reported under the current fence. The requirements do not matter here:
 * this is the member that an operator is shown before an override (override.h). Members that were written off count
 * only if no other member has reported. So do those with WAL of another origin, unless they are nominated.
 * `chosen` is the node that the operator wants to promote now, or 0. Then an earlier nomination of another node does
 * not count, because the operator may only have looked at that node's loss. Returns the node id; 0: none.
 */
int32_t ranking_most_advanced(const struct cluster *cluster, const struct assessment *assessment, int32_t chosen,
                              struct timeline *ret_timeline, struct lsn *ret_end);

/*
 * Returns the members, as bits by index, whose last record the one with the most WAL has yet to look for, and that one.
 * The result is 0 if there are none. That matters only if its daemon has not seen it stream, because another program
 * may then have written its WAL (G3.22).
 */
uint32_t ranking_lacks_answer(const struct cluster *cluster, const struct assessment *assessment,
                              const struct ranking *ranking);

#endif
