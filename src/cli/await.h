/* await.h - asks the daemon of this host for its status again and again, until something has come about. */
#ifndef RAFTMGR_CLI_AWAIT_H
#define RAFTMGR_CLI_AWAIT_H

#include "cli/control.h"

/* Whether the wait is over. While the daemon does not answer, the status is empty. May print progress. */
typedef bool (*await_done)(const struct status *status, void *ctx);

/* Waits at most so many seconds. False: the time is up. 0: asks once. The settings must be loaded. */
bool await_status(const struct cli *cli, int32_t wait_s, await_done done, void *ctx);

/*
 * daemon_lock.c: takes the lock of raftmgrd, and holds it until this process ends, so that no raftmgrd can start.
 * ERR_REFUSED: one still runs after wait_s seconds, whether it answers or not. Without a lock file none has ever run.
 */
int await_lock(struct cli *cli, int32_t wait_s, struct err *err);

/* The daemon of this host answers. */
bool await_answers(const struct status *status, void *ctx);
/* It does not. */
bool await_silent(const struct status *status, void *ctx);

#endif
