/*
 * offers.h - may status offer the command of a problem now?
 *
 * A restart, a rebuild, a cleanup, a switchover and a rewind are judged by the function with which the command checks
 * its own request. For a restart of several nodes, that is done only for the node that has the problem, because the
 * command waits for the others or leaves them out.
 *
 * The other two offers are weaker. OFFER_CLUSTER only asks for a majority, and OFFER_LOCAL checks nothing. Their
 * problems are raised only in the state that the command ends, but the command may still refuse, and then says why.
 */
#ifndef RAFTMGR_CORE_OPERATE_OFFERS_H
#define RAFTMGR_CORE_OPERATE_OFFERS_H

#include "core/operate/sight.h"

/* Returns NULL if it may, or else the condition that is not met, such as "a primary is running". `about` is the member
 * on which the command acts, or NULL. A switchover goes to that member, or to any standby if it is the primary. */
const char *offer_find_obstacle(const struct sight *sight, enum problem_offer offer, const struct member *about);
/* The checks of `rmctl switchover` accept this target. */
bool offer_may_switch_to(const struct sight *sight, const struct member *to);

#endif
