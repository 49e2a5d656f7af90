/*
 * log.h - writes one logfmt line for each event to stderr: time, level, event name, key=value pairs.
 *
 * Event names and levels come from core/words/event.def; this file only writes lines. Values with blanks go through
 * log_quoted(). Lines are written with one write(2), so that lines of several processes do not mix. The daemon never
 * waits for a full pipe or socket: its lines are lost. As soon as lines can be written again, the event log.lost
 * reports how many were lost.
 */
#ifndef RAFTMGR_LOG_H
#define RAFTMGR_LOG_H

#include "base/base.h"

enum log_level { LOG_ERROR, LOG_WARN, LOG_INFO, LOG_DEBUG };

/* Lines above this level are dropped. Default LOG_INFO. */
void log_set_level(enum log_level level);

/* Appends lines to a file instead of stderr; NULL means stderr again. Returns 0, or -errno and keeps the old target. */
int log_set_file(const char *path);

/* From now on another thread writes the lines for a file, so that no disk holds this one up. */
void log_begin_relay(bool (*start_thread)(void (*run)(void *argument), void *argument));
/* Waits for that thread, for a second at most. Call it before the process ends, or executes a program. In a signal
 * handler of that thread, it writes the lines itself. */
void log_flush(void);

/* Writes "2026-01-31 12:34:56.789+00 info name " and the formatted pairs. */
void log_line(enum log_level level, const char *name, const char *format, ...) PRINTF_LIKE(3, 4);

struct log_value {
    char text[2048];
};

/* A quoted logfmt value ("a b", quotes and control characters escaped). It lives until the end of the statement. */
struct log_value log_quoted(const char *value);

#endif
