/* accepted_losses.h - `rmctl config set accepted_losses`: what each switchover of this cluster may lose. */
#ifndef RAFTMGR_CONTROL_ACCEPTED_LOSSES_H
#define RAFTMGR_CONTROL_ACCEPTED_LOSSES_H

#include "control/request.h"

/* One step of the request that sets it. `old` is the value at the request's beginning. */
void accepted_losses_step(struct request *request, const char *value, const char *old);

#endif
