/* archive_script.h - runs the shell script of "rmctl archive repair" where the archive is. */
#ifndef RAFTMGR_CLI_OPERATE_ARCHIVE_SCRIPT_H
#define RAFTMGR_CLI_OPERATE_ARCHIVE_SCRIPT_H

#include "cli/command.h"

#define ARCHIVE_COMMAND_BYTES_MAX 65536

/* The options choose the script and the archive. Root runs it as the archive's user, also on another host. */
int archive_script_run(const struct options *options, int64_t timeline, const char *history, int64_t skipped,
                       struct err *err);

#endif
