/*
 * no_core.h - keeps a process that holds keys from leaving them in a core dump.
 *
 * The limit and the filter for core dumps would pass to PostgreSQL, and a process that is not dumpable loses its files
 * in /proc. So the process gives up its dump only when the fatal signal has come.
 */
#ifndef RAFTMGR_BASE_NO_CORE_H
#define RAFTMGR_BASE_NO_CORE_H

/* The process still ends by the same signal. Does nothing if RAFTMGR_CORE_DUMP is set in the environment. */
void no_core_begin(void);

#endif
