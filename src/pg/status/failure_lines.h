/* failure_lines.h - reads what the fence module says keeps failing (FENCE_FAILURES_SETTING). */
#ifndef RAFTMGR_PG_STATUS_FAILURE_LINES_H
#define RAFTMGR_PG_STATUS_FAILURE_LINES_H

#include "core/problems/failures.h"

/* Skips the lines that it does not understand. */
void failure_lines_parse(const char *text, struct server_failures *ret_failures);

#endif
