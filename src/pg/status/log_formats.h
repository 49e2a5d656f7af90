/*
 * log_formats.h - turns the end of a csvlog or jsonlog into lines of an ordinary log: "FATAL:  message".
 *
 * The text may begin in the middle of a record. Records of clients' sessions are left out.
 */
#ifndef RAFTMGR_PG_STATUS_LOG_FORMATS_H
#define RAFTMGR_PG_STATUS_LOG_FORMATS_H

#include "base/buf.h"

void log_formats_from_csv(const char *text, struct buf *ret);
void log_formats_from_json(const char *text, struct buf *ret);

#endif
