/* step_hash.h - the hash that stands for the bytes of a state in a recorded step (recorder.c): FNV-1a. */
#ifndef RAFTMGR_TESTS_STEP_HASH_H
#define RAFTMGR_TESTS_STEP_HASH_H

#include "base/base.h"

static inline uint64_t step_hash(const uint8_t *bytes, size_t length)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; i < length; i++)
        hash = (hash ^ bytes[i]) * UINT64_C(0x100000001b3);
    return hash;
}

#endif
