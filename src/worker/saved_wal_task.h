/* saved_wal_task.h - the worker's tasks for a standby's saved WAL (pg/files/saved_wal.h). */
#ifndef RAFTMGR_WORKER_SAVED_WAL_TASK_H
#define RAFTMGR_WORKER_SAVED_WAL_TASK_H

#include "pg/files/saved_wal.h"

#define SAVED_WAL_WORDS 5

/* Runs the task that the words after SAVED_WAL_OPTION describe, and returns the exit status. */
int saved_wal_task_main(char *const words[SAVED_WAL_WORDS]);

#endif
