/*
 * former_data.h - undoes a clone that was canceled or has failed, so that the node continues with its former data.
 *
 * The data gets its identity back. So its high-water mark applies again, and so does all that the log says about it.
 */
#ifndef RAFTMGR_WORKER_FORMER_DATA_H
#define RAFTMGR_WORKER_FORMER_DATA_H

#include "core/server/instance.h"
#include "pg/files/former_note.h"

/* Notes the present data before this clone changes anything, if that data is complete and will be kept. */
int former_data_note(const struct pg_config *config, const struct pg_action *clone, struct err *err);
/* Removes the unfinished copy, and puts the noted data in its place. After an interruption it can be run again. */
int former_data_take_back(const struct pg_config *config, uint64_t cluster_id, struct err *err);

#endif
