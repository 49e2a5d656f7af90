/* seeded.h - random numbers that a seed repeats for ever (splitmix64, public domain constants by S. Vigna). */
#ifndef RAFTMGR_TESTS_SEEDED_H
#define RAFTMGR_TESTS_SEEDED_H

#include "base/base.h"

struct rand {
    uint64_t state;
};

static inline void rand_seed(struct rand *rand, uint64_t seed)
{
    rand->state = seed;
}

static inline uint64_t rand_next(struct rand *rand)
{
    uint64_t mix = (rand->state += 0x9e3779b97f4a7c15u);

    mix = (mix ^ (mix >> 30)) * 0xbf58476d1ce4e5b9u;
    mix = (mix ^ (mix >> 27)) * 0x94d049bb133111ebu;
    return mix ^ (mix >> 31);
}

/* An evenly distributed number from 0 to limit - 1. */
static inline uint64_t rand_below(struct rand *rand, uint64_t limit)
{
    assert(limit > 0);
    return rand_next(rand) % limit;
}

/* From `from` to `to`, both included. */
static inline int64_t rand_between(struct rand *rand, int64_t from, int64_t to)
{
    assert(from <= to);
    return from + (int64_t)rand_below(rand, (uint64_t)(to - from) + 1);
}

#endif
