/* restore_time.h - the time of `rmctl restore --to`, as people type it or copy it from the server's log. */
#ifndef RAFTMGR_CLI_OPERATE_RESTORE_TIME_H
#define RAFTMGR_CLI_OPERATE_RESTORE_TIME_H

#include "cli/command.h"

/* *ret_us is 0 if the text is another kind of target. ERR_USAGE. Root may have become the owner of the node then. */
int restore_time_read(struct cli *cli, const char *text, int64_t *ret_us, struct err *err);

#endif
