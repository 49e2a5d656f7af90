/*
 * switchover_losses.h - what a planned change of the primary would lose, although a restart in place keeps it.
 *
 * An operator's switchover is refused for such a loss until it is accepted by name. The switchover of a host that shuts
 * down or has a fault is not: the alternative there is a failover, which loses the same.
 */
#ifndef RAFTMGR_CORE_OPERATE_SWITCHOVER_LOSSES_H
#define RAFTMGR_CORE_OPERATE_SWITCHOVER_LOSSES_H

#include "core/data/losses.h"
#include "core/messages/report.h"

/*
 * Returns the losses as bits by enum loss. The reports may be NULL; what they do not show counts as no loss.
 * awaits_copies: the switchover would wait for the copies of failover slots first, so these do not count yet.
 */
uint32_t switchover_losses_find(const struct report *primary, const struct report *target, bool awaits_copies);

#endif
