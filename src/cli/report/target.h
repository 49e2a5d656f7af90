/* target.h - the file in which "rmctl report" stores its archive. */
#ifndef RAFTMGR_CLI_REPORT_TARGET_H
#define RAFTMGR_CLI_REPORT_TARGET_H

#include "base/buf.h"
#include "base/path.h"
#include "cli/command.h"

/* The argument of the command, or else the report's name in the current directory. */
struct path report_target_path(const struct options *options, const char *name);

/* Checks that this file may be written, and writes it unless `archive` is NULL. An error may come with a hint. */
int report_target_use(const struct options *options, const char *name, const struct buf *archive, struct buf *ret_hint,
                      struct err *err);

#endif
