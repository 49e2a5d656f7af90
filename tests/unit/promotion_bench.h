/* promotion_bench.h - a standby cluster of three data nodes, their reports, and a wish to promote it. */
#ifndef RAFTMGR_TEST_PROMOTION_BENCH_H
#define RAFTMGR_TEST_PROMOTION_BENCH_H

#include "agreed_following.h"
#include "core/operate/promotion.h"

#define SECOND INT64_C(1000000)
#define END 9000
#define CHECKPOINT (END - 120)
/* Each case changes one thing about a planned promotion that would pass. */
#define PLANNED(...) (begin(true), wish.source_end.at = CHECKPOINT, __VA_ARGS__, next_step())

static struct cluster cluster;
static struct report reports[C + 1]; /* by node ID */
static struct sight sight;
static struct promotion_wish wish;
static struct promotion promotion;

/* The three data nodes have the same WAL, which ends with a shutdown checkpoint. The source does not answer. */
static inline void begin(bool held)
{
    agreed_standby_cluster(&cluster);
    cluster.following.hold.on = held;
    sight = (struct sight){ .cluster = &cluster, .applied = &cluster, .now_us = SECOND };
    wish = (struct promotion_wish){ 0 };
    for (int32_t node = A; node <= C; node++) {
        reports[node] = (struct report){
            .node_id = node,
            .token = cluster.token,
            .pg_state = PG_STANDBY,
            .timeline = { AGREED_TIMELINE },
            .end = { END },
            .fence = { .token = cluster.token, .data = true, .directory = agreed_directory(node), .end = { END } },
            .source = { .usable = true, .fresh = true, .checkpoint = { CHECKPOINT }, .contact_ms = -1 },
        };
        sight.peers[node - A].report = &reports[node];
    }
}

static inline void set_end(int32_t node, uint64_t end)
{
    reports[node].end.at = reports[node].fence.end.at = end;
    reports[node].source.checkpoint.at = 0;
}

static inline enum promotion_step next_step(void)
{
    promotion_observe(&sight, &wish);
    promotion_assess(&sight, &wish, &promotion);
    return promotion.step;
}

static inline bool elects(int32_t node)
{
    return next_step() == PROMOTION_PROPOSES && promotion.command.kind == COMMAND_TAKE_OVER &&
           promotion.command.take_over.node_id == node;
}

static inline bool holds(void)
{
    return next_step() == PROMOTION_PROPOSES && promotion.command.kind == COMMAND_FOLLOW &&
           promotion.command.follow.hold.on;
}

/* Returns whether the promotion waits now, and still does so after that many seconds. */
static inline bool waits(int seconds)
{
    const bool before = next_step() == PROMOTION_AWAITS_NODE;

    sight.now_us += seconds * SECOND;
    return before && next_step() == PROMOTION_AWAITS_NODE;
}

static inline void begin_with_slow_favorite(void)
{
    (void)PLANNED(reports[A].fence.data = false, cluster.members[0].priority++);
}

#endif
