/* misuse.h - an operator runs `rmctl standby promote` where the documents forbid it. See misuse.c. */
#ifndef RAFTMGR_TESTS_SIM_MISUSE_H
#define RAFTMGR_TESTS_SIM_MISUSE_H

#include "unit/seeded.h"

struct misuse {
    struct rand rand;
    bool acts;
    int64_t split_at_us; /* when the network falls apart; 0: it has, or it never does */
    int64_t heals_us;
    uint32_t promotions; /* that this operator still makes */
};

struct host;
struct world;

void misuse_draw(struct world *world);
void misuse_moment(struct world *world);
/* This operator acts now. After the repairs a careful one helps, where that is needed. */
bool misuse_is_under_way(const struct world *world);
/* The cluster of this host goes on: all that the host lacked at the beginning is given up, also what another new
 * cluster has written. */
void misuse_give_up_commits(const struct host *host);

#endif
