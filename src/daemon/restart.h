/*
 * restart.h - the daemon executes itself again after its Raft log could not be written.
 *
 * After a failed write, or a snapshot without enough disk space, libraft is not reliable any more, and consensus/ shuts
 * it down. libraft recovers when it is started again. So raftmgrd executes itself: the process id stays, the memory is
 * new. This is a normal start, with a new start number and HELLO, and it takes over the running guard. PostgreSQL and
 * the guard are not affected if the daemon is back before the lease ends. A start that fails for lack of disk space is
 * tried again, with a longer pause each time.
 */
#ifndef RAFTMGR_DAEMON_RESTART_H
#define RAFTMGR_DAEMON_RESTART_H

#include "base/err.h"

#define RESTART_MOST 10             /* limit of failed starts in a row, except for lack of disk space */
#define RESTART_SOUND_US 60000000LL /* a daemon that ran this long had a successful start */
#define RESTART_PAUSE_MS 100        /* before the first restart; then it doubles */
#define RESTART_PAUSE_MAX_MS 30000

/* How many starts in a row have failed before this one; 0: an operator or a service manager started the daemon. Call it
 * once, before anything else: it removes the variable that child processes would inherit. It also reaps the children
 * that the previous start has left, and restores the program's name. */
unsigned restart_count(void);

/* Notes, before restart_execute(), that this member is the Raft leader. restart_has_led() tells it once afterwards. */
void restart_note_lead(void);
bool restart_has_led(void);

/* Whether to try again after a start that failed with this error. A first start (count 0) is not tried again, because
 * the operator or the service manager sees its error. */
bool restart_after_start(unsigned count, enum err_code code);

/* Whether to start again after the Raft log could not be written. lasted_us: how long this daemon has run. */
bool restart_after_life(unsigned count, int64_t lasted_us);

/* The number of failed starts in a row, after this daemon has run for lasted_us. */
unsigned restart_counted(unsigned count, int64_t lasted_us);

/* The pause before the next start. */
unsigned restart_pause_ms(unsigned count);

/* Waits, then executes the program again with these arguments. Returns only on failure. A signal that is neither
 * ignored nor caught ends the wait and the process. daemon_close() ignores SIGHUP only. */
void restart_execute(char *const *argv, unsigned count, unsigned pause_ms);

#endif
