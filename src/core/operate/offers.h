/*
 * offers.h - may status offer the command of a problem now?
 *
 * Each answer comes from the function with which the command checks its own request, so the two cannot disagree.
 */
#ifndef RAFTMGR_CORE_OPERATE_OFFERS_H
#define RAFTMGR_CORE_OPERATE_OFFERS_H

#include "core/operate/sight.h"

/* Returns NULL if it may, or else the condition that is not met, such as "a primary is running". `about` is the member
 * that has the problem, or NULL. */
const char *offer_find_obstacle(const struct sight *sight, enum problem_offer offer, const struct member *about);
/* The checks of `rmctl switchover` accept this target. */
bool offer_may_switch_to(const struct sight *sight, const struct member *to);

#endif
