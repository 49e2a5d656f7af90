/* in_worker.h - the step that has raftmgr-worker do an action's work on the data directory (files/rejoin_order.h). */
#ifndef RAFTMGR_PG_ACTIONS_IN_WORKER_H
#define RAFTMGR_PG_ACTIONS_IN_WORKER_H

#include "pg/actions/action.h"

/* The step has the name of the worker's first one. The time limit counts from the worker's last line. */
int in_worker_run(struct action *action, struct err *err);

/* For a start: the server is consistent, so no rewind has to be undone any more. Never fails. */
bool in_worker_has_saved(const struct action *action);
int in_worker_remove_saved(struct action *action, struct err *err);

/* How far the running rewind or clone has come. All zero without one. */
void in_worker_progress(const struct action *action, struct copy_progress *ret);

#endif
