/*
 * rolling.h - `rmctl restart --all`: which nodes restart, in which order, and when the next one may.
 *
 * A standby must never allow fewer connections than its primary, for example. So the standbys restart first, and the
 * primary last: another node takes its role over. A lowered value has to be in effect on the primary first. If another
 * node becomes primary meanwhile, or a lowered value shows late, the restarts begin again in the right order.
 *
 * Standbys that cannot load their libraries go before all others, because only a restart lets them connect again.
 *
 * If nodes wait for a restart, only these are restarted. So the command goes on where an earlier one was interrupted.
 */
#ifndef RAFTMGR_CORE_OPERATE_ROLLING_H
#define RAFTMGR_CORE_OPERATE_ROLLING_H

#include "core/messages/report.h"

#define ROLLING_ATTEMPTS_MAX 4 /* one more would not help: something makes the primary fail again and again */

/* A data node, as the status shows it. */
struct rolling_node {
    int32_t node_id;
    enum restart_need need;
    bool answering; /* its PostgreSQL does */
    bool streaming; /* it receives WAL */
    bool attached;  /* its upstream says so too */
    bool broken;    /* it cannot load its libraries, so it cannot start to stream */
    bool delayed, replay_paused;
    struct lsn end, replayed;
};

struct rolling_view {
    int32_t primary;   /* 0: none */
    bool follows;      /* it is a standby cluster, which needs none */
    bool survivable;   /* one more failure is */
    bool strands_slot; /* the next primary has no copy of a failover slot */
    uint32_t count;
    struct rolling_node nodes[MEMBERS_MAX];
};

enum rolling_omission { ROLLING_SILENT, ROLLING_NO_NEED };

/* One pass through the nodes. The caller sets the first two, and keeps them for further passes. */
struct rolling {
    bool every;        /* also nodes that do not wait for a restart */
    bool survives;     /* one more failure was survivable before the first restart */
    int32_t primary;   /* at the beginning of this pass */
    bool in_place;     /* the primary restarts first */
    bool replaceable;  /* a standby can take its role over */
    bool strands_slot; /* but a switchover would leave a failover slot behind */
    bool loses;        /* or have a loss that is not accepted. The caller finds that out at the primary's turn */
    uint32_t count, next;
    int32_t order[MEMBERS_MAX]; /* node ids; the pass is over when `next` is `count` */
    uint32_t omitted_count;
    struct rolling_omitted {
        int32_t node_id;
        enum rolling_omission why;
    } omitted[MEMBERS_MAX];
    int32_t restarted;   /* the standby that was restarted before; 0: none */
    struct lsn position; /* of the primary's WAL when the wait for the next node began */
};

enum rolling_step {
    ROLLING_RESTART,       /* the next node may be restarted now */
    ROLLING_SWITCHOVER,    /* the next node is the primary, and is restarted by a switchover */
    ROLLING_WAIT_PRIMARY,  /* there is none */
    ROLLING_WAIT_NEXT,     /* the next node does not stream, or has not replayed enough */
    ROLLING_WAIT_FORMER,   /* the standby that was restarted before does not stream again */
    ROLLING_WAIT_SURVIVAL, /* one more failure is not survivable again */
    ROLLING_AGAIN_MOVED,   /* a new pass has to begin: another node has become primary */
    ROLLING_AGAIN_LOWERED, /* likewise: the primary has to restart before the standbys */
};

/* How many nodes wait for a restart. False: the number may change in a moment. */
bool rolling_count_waiting(const struct rolling_view *view, uint32_t *ret_waiting);
/* Begins a pass. */
void rolling_begin(struct rolling *rolling, const struct rolling_view *view);
/* Whether the next node may go. Ask again with newer views while the answer is to wait. */
enum rolling_step rolling_decide(struct rolling *rolling, const struct rolling_view *view);
/* How the next node goes, once it may: ROLLING_RESTART or ROLLING_SWITCHOVER. */
enum rolling_step rolling_way(const struct rolling *rolling);
/* The next node has been restarted. */
void rolling_advance(struct rolling *rolling);

static inline bool rolling_waits(enum rolling_step step)
{
    return step >= ROLLING_WAIT_PRIMARY && step <= ROLLING_WAIT_SURVIVAL;
}

#endif
