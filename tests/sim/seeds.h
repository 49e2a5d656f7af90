/*
 * seeds.h - the seeds that have once found a bug: a search for new ones runs them first.
 */
#ifndef RAFTMGR_SIM_SEEDS_H
#define RAFTMGR_SIM_SEEDS_H

#include "profile.h"

#define SEEDS_MAX 400

struct seeds {
    uint32_t count;
    struct kept_seed {
        uint64_t seed;
        int64_t seconds;
        const struct named_profile *profile;
        enum edition edition;
    } kept[SEEDS_MAX];
};

/* Reads tests/sim/seeds.txt below the working directory. If that fails, it says why on standard error. */
bool seeds_read(struct seeds *seeds);

#endif
