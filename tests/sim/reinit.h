/* reinit.h - an operator has standbys cloned anew, by the rules of core/operate/reinit.h. */
#ifndef RAFTMGR_TESTS_SIM_REINIT_H
#define RAFTMGR_TESTS_SIM_REINIT_H

#include "core/log/reinit.h"

struct host;
struct world;

/* `rmctl node reinit` for this node on that host. False: it is refused. */
bool reinit_order(struct host *through, const struct host *node, struct reinit order, bool force);
/* Gives orders and calls them off at random moments, in the runs that have this family. */
void reinit_moment(struct world *world);
/* A clone for an order is about to replace the host's data. */
void reinit_check_clone(struct host *host);

#endif
