/*
 * shell_run.h - runs an operator's command beside the loop, one at a time, with a time limit.
 *
 * Texts from other nodes reach the command only by environment variables, so the shell never interprets them.
 */
#ifndef RAFTMGR_DAEMON_SHELL_RUN_H
#define RAFTMGR_DAEMON_SHELL_RUN_H

#include <uv.h>

#include "base/base.h"

#define SHELL_LIMIT_MS 30000 /* for most commands */
#define SHELL_VARIABLES_MAX 16

struct shell_run;

/* The command has ended, or could not be started. problem: why it failed; NULL: it succeeded. It may start the next
 * command. */
typedef void shell_run_ended(void *context, const char *problem);

/* If an earlier raftmgrd has left a command of this name running, ends it with all its programs (stale_programs.h).
 * directory: for a file that tells which command runs; NULL: a command may outlive its raftmgrd. */
struct shell_run *shell_run_new(uv_loop_t *loop, const char *directory, const char *name, shell_run_ended *ended,
                                void *context);

bool shell_run_is_busy(const struct shell_run *run);

/* Runs the command by /bin/sh, with this daemon's environment and the variables ("NAME=value", at most
 * SHELL_VARIABLES_MAX). After limit_ms it is killed, with all programs of its process group. Call this only while
 * no command is running. */
void shell_run_start(struct shell_run *run, const char *command, uint32_t limit_ms, const char *const *variables,
                     size_t count);

/* Kills the running command; its end is reported as any other, also if SIGKILL cannot end it. */
void shell_run_kill(struct shell_run *run);

/* Frees the run. A command that is running continues, and its end is not reported. Accepts NULL. */
void shell_run_close(struct shell_run *run);

#endif
