/* dsn.h - one connection string for all PostgreSQL nodes of the cluster, made from the status object. */
#ifndef RAFTMGR_CLI_DSN_H
#define RAFTMGR_CLI_DSN_H

#include "base/buf.h"
#include "cli/command.h"
#include "cli/replies.h"

/*
 * Appends the string to *ret, in the format that the options name. The hosts are in the order of their node ids, so the
 * string is the same on each member and after a failover. ERR_CONFIG: the cluster has no PostgreSQL node yet.
 */
int dsn_make(const struct status *status, const struct options *options, struct buf *ret, struct err *err);

#endif
