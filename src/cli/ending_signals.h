/* ending_signals.h - the signals by which a person or a script ends rmctl: SIGHUP, SIGINT and SIGTERM. */
#ifndef RAFTMGR_CLI_ENDING_SIGNALS_H
#define RAFTMGR_CLI_ENDING_SIGNALS_H

/* Sets this handler with the flags of sigaction(). A signal that the caller has ignored, as nohup does, stays so. */
void ending_signals_catch(void (*handler)(int number), int flags);

#endif
