/*
 * server_log.h - PostgreSQL's log for a bug report, from lines of stderr, csvlog or jsonlog, in any language.
 *
 * A server log is full of statements and data. So a message stays only if it begins like one about starting, stopping,
 * recovery, replication or archiving (server_messages.def), and it is redacted then too. Of other warnings and errors,
 * the time and the severity stay. Nothing else of a line is copied, so a line that is misread reveals nothing.
 */
#ifndef RAFTMGR_CLI_REPORT_SERVER_LOG_H
#define RAFTMGR_CLI_REPORT_SERVER_LOG_H

#include "cli/report/catalog.h"
#include "cli/report/redact.h"

struct server_log {
    const struct redactor *redactor;
    struct catalog messages, severities;
};

/* Adds the languages of the message catalogs that match this pattern. */
void server_log_learn(struct server_log *log, const char *pattern);
void server_log_release(struct server_log *log);

/* Appends "TIME [PID] SEVERITY: message", in English. False, and nothing is appended: nothing of the line may stay. */
bool server_log_put(const struct server_log *log, const char *line, struct buf *ret);

#endif
