/* journal.h - reads what systemd's journal has about a unit. parts.c does it, with the time limit of its other
 * programs. */
#ifndef RAFTMGR_CLI_REPORT_JOURNAL_H
#define RAFTMGR_CLI_REPORT_JOURNAL_H

#include "base/buf.h"
#include "base/err.h"

/* Appends the last lines, as far as this user may read them. They are not redacted. */
int journal_read(const char *unit, struct buf *ret, struct err *err);

#endif
