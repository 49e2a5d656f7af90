/* event_log.h - the daemon's log: one line for each event (core/words/event.def). */
#ifndef RAFTMGR_DAEMON_EVENT_LOG_H
#define RAFTMGR_DAEMON_EVENT_LOG_H

#include "base/log.h"
#include "core/words/event.h"

struct manager;

/* From now on, sentences have the names of this node and of the members that this manager knows. Both may be NULL. */
void event_log_names(const char *self, const struct manager *manager);

/* format makes logfmt pairs. The key `msg` is added, with a sentence for operators. */
void event_log(enum event event, const char *format, ...) PRINTF_LIKE(2, 3);

#endif
