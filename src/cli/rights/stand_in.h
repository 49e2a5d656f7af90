/*
 * stand_in.h - the original process keeps what root's caller has given it, while a child runs the command.
 *
 * Another user may get neither root's terminal nor its descriptors. But the caller relies on them until the command
 * ends: one may hold a lock, or be a pipe whose writer would otherwise get SIGPIPE. Only the original process can keep
 * them all, because a child inherits no lock of fcntl() and no signal for the death of the parent.
 */
#ifndef RAFTMGR_CLI_RIGHTS_STAND_IN_H
#define RAFTMGR_CLI_RIGHTS_STAND_IN_H

#include "base/err.h"

/*
 * Does nothing if this process has no terminal and `must_stay` is false. Otherwise it returns in a child. The original
 * process stays behind, passes signals and the terminal's data on, and ends in the same way as the child. ERR_SYSTEM.
 */
int stand_in_begin(bool must_stay, struct err *err);

/* Whether the command has a terminal of its own. Its end then hangs up on all processes of its session. */
bool stand_in_has_terminal(void);

/* Makes the command end when the original process is killed. Call it after each change of the user, which undoes it. */
void stand_in_stay_tied(void);

#endif
