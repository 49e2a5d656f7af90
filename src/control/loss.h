/* loss.h - the part of requests/failover.c that `rmctl standby promote` shares with `rmctl failover accept-loss`. */
#ifndef RAFTMGR_CONTROL_LOSS_H
#define RAFTMGR_CONTROL_LOSS_H

#include "control/confirm.h"
#include "control/request.h"

/*
 * Tells the client what the open failover would lose if this node were chosen, and makes the ACCEPT_LOSS and its
 * confirmation code. False: the request has been refused.
 */
bool failover_offer_loss(struct request *request, struct command *ret_command, char ret_code[CONFIRM_SIZE]);

#endif
