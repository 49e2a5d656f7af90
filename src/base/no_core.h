/*
 * no_core.h - keeps a process that holds keys from leaving them in a core dump.
 *
 * The limit and the filter for core dumps would pass to PostgreSQL, and a process that is not dumpable loses its files
 * in /proc. So the process gives up its dump only when the fatal signal has come.
 */
#ifndef RAFTMGR_BASE_NO_CORE_H
#define RAFTMGR_BASE_NO_CORE_H

#include <signal.h>

/* The process still ends by the same signal. It keeps its dump if RAFTMGR_CORE_DUMP is set in the environment. */
void no_core_begin(void);
/* In a backtrace, the frames of the interrupted code follow the one with the address `handler_return`. */
typedef void no_core_last_words(int number, const void *handler_return);
/* The signal's handler calls this function before the process ends. That of a forked child does not. */
void no_core_set_last_words(no_core_last_words *last_words);

/*
 * Blocks this thread's signals, except for those of its own faults. If these were blocked, the kernel would skip the
 * handler and write a dump. A thread that is started meanwhile inherits the mask.
 */
void no_core_block_signals(sigset_t *ret_before);
/* A new thread calls this first, so that the handler can also run after an overflow of its stack. */
void no_core_begin_thread(void);

#endif
