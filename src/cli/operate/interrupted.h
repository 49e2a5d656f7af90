/* interrupted.h - what rmctl says if it ends before its work is done: by an error, Control-C or a lost terminal. */
#ifndef RAFTMGR_CLI_INTERRUPTED_H
#define RAFTMGR_CLI_INTERRUPTED_H

#include "base/base.h"

/* From now on this is what is left to do; format NULL: nothing is. A signal that ends rmctl prints it first. */
void interrupted_say(const char *format, ...) PRINTF_LIKE(1, 2);

/* Prints it now. */
void interrupted_tell(void);

#endif
