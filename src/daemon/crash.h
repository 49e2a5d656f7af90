/*
 * crash.h - writes a backtrace when the daemon crashes or ends itself.
 *
 * It goes to the log, and to a file in the runtime directory, where "rmctl report" finds it even if it cannot read the
 * log. It has only names and addresses of code, and so no key or password. Whatever goes wrong while it is written, the
 * process ends within seconds.
 */
#ifndef RAFTMGR_DAEMON_CRASH_H
#define RAFTMGR_DAEMON_CRASH_H

#include "base/base.h"

/* From now on a fatal signal leaves the backtrace of its thread. Call no_core_begin() first. */
void crash_begin(void);
/* Names the directory for the copy, and the socket beside which rmctl learns of the crash (base/last_error.h). */
void crash_keep_in(const char *runtime_directory, const char *control_socket);
/* Writes the backtraces of all other threads, and ends the process by SIGABRT. `threads` is of thread_state_open(). */
_Noreturn void crash_end_hang(int threads, int64_t wasted_ms);

#endif
