/* rand.h - the only source of random numbers. */
#ifndef RAFTMGR_RAND_H
#define RAFTMGR_RAND_H

#include "base/base.h"

/* 64 unpredictable bits that are never 0, from the kernel: identities of clusters, data directories, raft members. */
uint64_t rand_identity(void);

#endif
