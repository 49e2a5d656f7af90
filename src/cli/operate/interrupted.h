/* interrupted.h - what rmctl says if it ends before its work is done: by an error, Control-C or a lost terminal. */
#ifndef RAFTMGR_CLI_INTERRUPTED_H
#define RAFTMGR_CLI_INTERRUPTED_H

#include "base/advice.h"

/* From now on this is what is left to do; format NULL: nothing is. A signal that ends rmctl prints it first. */
void interrupted_say(const char *format, ...) PRINTF_LIKE(1, 2);

/* The same, with the next step. The format ends with the word "run". */
void interrupted_advise(struct advice advice, const char *format, ...) PRINTF_LIKE(2, 3);

/* Prints it now. */
void interrupted_tell(void);

#endif
