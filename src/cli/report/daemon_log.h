/* daemon_log.h - the log of raftmgrd (base/log.h) for a bug report. */
#ifndef RAFTMGR_CLI_REPORT_DAEMON_LOG_H
#define RAFTMGR_CLI_REPORT_DAEMON_LOG_H

#include "cli/report/redact.h"

/* Appends an event with its values redacted. False, and nothing is appended: another program has written the line. */
bool daemon_log_put(const struct redactor *redactor, const char *line, struct buf *ret);

#endif
