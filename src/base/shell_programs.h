/*
 * shell_programs.h - lists the programs that a shell command needs, without running it.
 *
 * This is no complete parser. Where the result would depend on a variable, a condition or a changed PATH, it lists
 * fewer programs, so that a working command is never reported as broken.
 */
#ifndef RAFTMGR_BASE_SHELL_PROGRAMS_H
#define RAFTMGR_BASE_SHELL_PROGRAMS_H

#include "base/words.h"

/* Appends the names or paths of the programs, including shell builtins, as far as `programs` has room. */
void shell_programs_list(const char *command, struct words *programs);

#endif
