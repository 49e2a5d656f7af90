/*
 * terminal.h - keeps root's terminal away from a command that will run as another user.
 *
 * A process that has that terminal could type commands into root's shell (TIOCSTI), or stay behind and read what root
 * types later. So the command gets a pseudo-terminal of its own, as with sudo, which ends with it.
 */
#ifndef RAFTMGR_CLI_RIGHTS_TERMINAL_H
#define RAFTMGR_CLI_RIGHTS_TERMINAL_H

#include "base/err.h"

/*
 * Does nothing if this process has no terminal. Otherwise it returns in a child. The original process stays behind,
 * passes output, input and signals on, and ends in the same way as the child. ERR_SYSTEM.
 */
int terminal_replace(struct err *err);

/* Whether it has done so. The end of the command then hangs up on all processes of its session. */
bool terminal_is_replaced(void);

/* Makes the command end when the original process is killed. Call it after each change of the user, which undoes it. */
void terminal_stay_tied(void);

#endif
