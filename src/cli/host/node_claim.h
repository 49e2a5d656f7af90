/* node_claim.h - takes the running server out of the distribution's unit, without a restart. */
#ifndef RAFTMGR_CLI_HOST_NODE_CLAIM_H
#define RAFTMGR_CLI_HOST_NODE_CLAIM_H

#include "base/err.h"

/* Does nothing for a server in no such unit. ERR_REFUSED unless root runs rmctl, which may act as another user. */
int node_claim_server(const char *data_directory, struct err *err);

#endif
