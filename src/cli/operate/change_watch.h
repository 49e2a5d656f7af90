/* change_watch.h - follows an upgrade or a restore in the status, and says how it has ended. */
#ifndef RAFTMGR_CLI_OPERATE_CHANGE_WATCH_H
#define RAFTMGR_CLI_OPERATE_CHANGE_WATCH_H

#include "cli/control.h"
#include "core/data/work.h"

/*
 * Prints the progress of the change with this number, or with 0 of the newest one. Returns when it waits for the
 * operator, or when it has ended and the nodes that answer have done their part. An error: it has failed.
 */
int change_watch(struct cli *cli, enum change_kind kind, int64_t number, struct err *err);

#endif
