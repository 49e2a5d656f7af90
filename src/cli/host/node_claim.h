/* node_claim.h - takes the running server out of the distribution's unit, without a restart. */
#ifndef RAFTMGR_CLI_HOST_NODE_CLAIM_H
#define RAFTMGR_CLI_HOST_NODE_CLAIM_H

#include "base/err.h"
#include "core/settings/settings.h"

/* Notes in Debian's start.conf that raftmgrd starts this server. Call it before node_claim_server(). */
int node_claim_start(const struct settings *settings, struct err *err);

/* Does nothing for a server in no such unit. ERR_REFUSED unless root has started rmctl. */
int node_claim_server(const char *data_directory, struct err *err);

/* For a registered node: from now on only raftmgrd may start the server, also at a boot. Warns if that fails. */
void node_claim_all(const struct settings *settings);

#endif
