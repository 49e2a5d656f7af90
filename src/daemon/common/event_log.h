/* event_log.h - the daemon's log: one line for each event (core/event.def). */
#ifndef RAFTMGR_DAEMON_EVENT_LOG_H
#define RAFTMGR_DAEMON_EVENT_LOG_H

#include "base/log.h"
#include "core/event.h"

/* format makes logfmt pairs. */
void event_log(enum event event, const char *format, ...) PRINTF_LIKE(2, 3);

#endif
