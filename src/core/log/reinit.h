/*
 * reinit.h - an operator's order about the data of one member: `rmctl node reinit` and `rmctl node cleanup`.
 *
 * The order stays in the agreed state until the member's daemon reports its end. So it outlives rmctl, that daemon and
 * the primary. core/operate/reinit.h says when it may be given, and core/node/roles/reinit.c carries it out.
 */
#ifndef RAFTMGR_CORE_LOG_REINIT_H
#define RAFTMGR_CORE_LOG_REINIT_H

#include "base/fixed_words.h"
#include "core/types.h"

enum reinit_task {
    REINIT_CLONE = 0,
    REINIT_DRY_RUN = 1, /* only the checks of a clone */
    REINIT_CLEANUP = 2, /* removes what clones and rewinds have kept */
};

enum reinit_step {
    REINIT_NONE = 0,
    REINIT_ORDERED = 1,
    REINIT_CHECKED = 2, /* the clone can begin: the member leaves the synchronous set, and then gives its data up */
    REINIT_DONE = 3,
    REINIT_FAILED = 4, /* or it was called off */
};

enum reinit_permit {
    REINIT_DISCARD = 1,      /* the present data is deleted, and not set aside */
    REINIT_FOREIGN = 2,      /* files of others, where a tablespace or the WAL belongs, are set aside */
    REINIT_COMMITS_WAIT = 4, /* with durability = strict, it goes on although commits wait for this member */
    REINIT_DIVERGED = 8,     /* CLEANUP: the WAL that rewinds have saved goes too */
    REINIT_UNMOUNTED = 16,   /* a file system that had its data need not be mounted */
    REINIT_PERMITS = 31,
};

/*
 * The permit that says that the operator has confirmed a loss (core/data/data_loss.h). Each task uses the bit of one
 * that means nothing to it, so that all formats can store it.
 */
static inline uint32_t reinit_loss_permit(enum reinit_task task)
{
    return task == REINIT_CLEANUP ? REINIT_FOREIGN : REINIT_DIVERGED;
}

/* The newest order for a member. */
struct reinit {
    uint64_t at; /* cluster version when it was given; 0: there was none */
    enum reinit_task task;
    enum reinit_step step;
    uint32_t permits;        /* enum reinit_permit, combined */
    char failure[TEXT_SIZE]; /* FAILED: why, for people */
};

static inline bool reinit_is_open(const struct reinit *order)
{
    return order->step == REINIT_ORDERED || order->step == REINIT_CHECKED;
}

static inline bool reinit_clones(const struct reinit *order)
{
    return reinit_is_open(order) && order->task == REINIT_CLONE;
}

/* The order was a rebuild, and it has failed by itself. */
static inline bool reinit_has_failed(const struct reinit *order)
{
    return order->task == REINIT_CLONE && order->step == REINIT_FAILED && !fixed_words_canceled(order->failure);
}

#endif
