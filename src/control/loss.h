/* loss.h - the part of requests/failover.c that `rmctl standby promote` shares with `rmctl failover accept-loss`. */
#ifndef RAFTMGR_CONTROL_LOSS_H
#define RAFTMGR_CONTROL_LOSS_H

#include "control/confirm.h"
#include "control/request.h"

/* The end of the warning "the data of NODE is ...", which each command gives before it promotes such data (G9.5). */
#define LOSS_UNDOES_RESTORE                                                                                            \
    "from before the last restore. Promoting such data undoes the restore: the changes that it removed return, and "   \
    "all commits since are lost"

/*
 * Tells the client what the open failover would lose if this node were chosen, and makes the ACCEPT_LOSS and its
 * confirmation code. False: the request has been refused.
 */
bool failover_offer_loss(struct request *request, struct command *ret_command, char ret_code[CONFIRM_SIZE]);

#endif
