/*
 * anew.h - a majority is lost for good, and an operator lets one node go on alone: `rmctl standby promote`. See anew.c.
 */
#ifndef RAFTMGR_TESTS_SIM_ANEW_H
#define RAFTMGR_TESTS_SIM_ANEW_H

#include "core/log/command.h"
#include "server.h"
#include "unit/seeded.h"

enum anew_step {
    ANEW_NONE,  /* the cluster has its majority, as far as the operator knows */
    ANEW_LOST,  /* the operator looks for the node that can go on */
    ANEW_BEGUN, /* one node goes on, and the other hosts come back one by one */
};

struct anew {
    struct rand rand;
    enum anew_step step;
    int64_t lost_at_us; /* when the seed loses the majority; 0: it does not */
    int64_t since_us;   /* when the present step began, or when the operator first saw that nothing goes on */
    int64_t torn_us;    /* when a pair of voters was last seen to wait for ever */
    bool errs;          /* the missing hosts are only cut off, and go on as a cluster of their own */
    bool off;           /* the operator does not help any more */
};

struct host;
struct world;

void anew_draw(struct world *world);
void anew_moment(struct world *world);
/* `rmctl standby promote` on this host, with its confirmation code. False: it is refused. */
bool anew_go_on_alone(struct host *host);
/* BEGIN_ANEW has taken effect. */
void anew_committed(struct world *world);
/* The operator erred, and this host still belongs to the older cluster. The documents promise nothing until they meet.
 */
bool anew_is_waived(const struct host *host);

#endif
