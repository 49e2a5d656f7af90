/* crank.h - requests a turn of the crank, which daemon.c makes before the loop sleeps again. */
#ifndef RAFTMGR_DAEMON_CRANK_H
#define RAFTMGR_DAEMON_CRANK_H

#include "base/base.h"

struct crank {
    bool wanted;
};

/* Cheap: may be called any number of times. */
static inline void crank_wake(struct crank *crank)
{
    crank->wanted = true;
}

#endif
