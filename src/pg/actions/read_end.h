/* read_end.h - finds the end of a stopped server's WAL on disk. */
#ifndef RAFTMGR_PG_ACTIONS_READ_END_H
#define RAFTMGR_PG_ACTIONS_READ_END_H

#include "pg/actions/action.h"
#include "pg/files/control.h"

/* The next status then shows the end of WAL, as a final one. ERR_REFUSED: the data directory is not consistent yet. */
int step_read_end(struct action *action, struct err *err);

/* From where WAL has to be read. False: only the server itself can tell the end. */
bool read_end_find_start(const struct control *control, struct wal_point *ret);

#endif
