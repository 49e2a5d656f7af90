/* server.h - starts the postmaster as a process of its own, which outlives this one. */
#ifndef RAFTMGR_PG_ACTIONS_SERVER_H
#define RAFTMGR_PG_ACTIONS_SERVER_H

#include "pg/actions/action.h"

/* Starts the postmaster with these additional arguments, NULL-terminated. */
int server_start(struct action *action, const char *const *extra, struct err *err);
/* True when the server that was started last has ended, or when none was started. */
bool server_ended(const struct action *action);
/* Its process number, and its exit status: negative, the signal that ended it. Only after server_start(). */
pid_t server_pid(const struct action *action);
int server_status(const struct action *action);
/* Kills the server that this action has launched, unless it has written postmaster.pid. For each end of an action. */
void server_end_launch(struct action *action);
/* The same for an action during which an earlier daemon has died. Call it before the first status. */
void server_end_stale_launch(struct probe *probe);
/* Stops watching the server, which goes on. */
void server_forget(struct action *action);

#endif
