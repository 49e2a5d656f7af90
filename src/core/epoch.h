/*
 * epoch.h - the number of a new beginning after a majority was lost for good (R18).
 *
 * The high bits count the new beginnings. The low bits are made of chance and the node id, so that two operators who
 * begin anew at the same time never mix their clusters. Members of different epochs do not talk to each other. A member
 * that hears of a higher count knows that its cluster has gone on without it, and stops.
 */
#ifndef RAFTMGR_CORE_EPOCH_H
#define RAFTMGR_CORE_EPOCH_H

#include "base/base.h"

#define EPOCH_RANDOM_BITS 20
#define EPOCH_NODE_CLASSES 251 /* a prime, so that round node ids such as 100 and 200 fall into different classes */
#define EPOCH_COUNT_MAX ((UINT32_C(1) << (32 - EPOCH_RANDOM_BITS)) - 1)
#define EPOCH_TOKEN_SHIFT 28 /* a token begins with its epoch, so that two clusters never have the same token */

static inline uint32_t epoch_count(uint32_t epoch)
{
    return epoch >> EPOCH_RANDOM_BITS;
}

/* Chance alone would give two nodes the same low bits once in a million times. Nodes of different classes never get
 * them. */
static inline uint32_t epoch_draw_bits(int32_t node_id, uint64_t random)
{
    uint32_t range = 1u << EPOCH_RANDOM_BITS;
    uint32_t row = (uint32_t)(random % range) / EPOCH_NODE_CLASSES % (range / EPOCH_NODE_CLASSES);

    return row * EPOCH_NODE_CLASSES + (uint32_t)node_id % EPOCH_NODE_CLASSES;
}

/* The next epoch, with the bits of epoch_draw_bits(). The caller checks that there is one: EPOCH_COUNT_MAX. */
static inline uint32_t epoch_next(uint32_t epoch, uint64_t random)
{
    return (epoch_count(epoch) + 1) << EPOCH_RANDOM_BITS | (uint32_t)(random & ((1u << EPOCH_RANDOM_BITS) - 1));
}

static inline bool epoch_is_newer(uint32_t left, uint32_t right)
{
    return epoch_count(left) > epoch_count(right);
}

/* The token of this epoch with this count. */
static inline uint64_t epoch_token(uint32_t epoch, uint64_t count)
{
    return (uint64_t)epoch << EPOCH_TOKEN_SHIFT | count;
}

/* The count in a token, without its epoch. */
static inline uint64_t epoch_token_count(uint64_t token)
{
    return token & ((UINT64_C(1) << EPOCH_TOKEN_SHIFT) - 1);
}

/* Of two clusters that have gone on apart, the one with this epoch goes on. Chance decides between equal counts. */
static inline bool epoch_prevails(uint32_t left, uint32_t right)
{
    return left > right;
}

#endif
