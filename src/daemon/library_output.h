/*
 * library_output.h - puts what libraries print on standard error into the log.
 *
 * libpq prints its warnings there, and would wait for a reader that has stalled, whereas the log drops the line. The
 * descriptor itself stays blocking, because other processes share its mode.
 */
#ifndef RAFTMGR_DAEMON_LIBRARY_OUTPUT_H
#define RAFTMGR_DAEMON_LIBRARY_OUTPUT_H

/* Replaces the stream `stderr`. Call it before any thread is started. */
void library_output_begin(void);

#endif
