/* wal_end.h - the end of WAL of a server that has stopped, or whose replay is held up: pg_waldump reads it. */
#ifndef RAFTMGR_PG_STATUS_WAL_END_H
#define RAFTMGR_PG_STATUS_WAL_END_H

#include "pg/status/probe.h"

/* If a detached standby's replay has been held up since its start, asks pg_waldump for the end, once a position. */
void wal_end_find(struct probe *probe, const struct status_answer *answer);

/* Has pg_waldump find the end of the WAL of a stopped server, from this position on. It is done when wal_end.waldump is
 * NULL again. */
void wal_end_read(struct probe *probe, struct timeline timeline, struct lsn from);
/* wal_end.end is the end of WAL of the server that has stopped, which has not run since. */
bool wal_end_of_stopped(const struct probe *probe);

/* Like wal_end_read(), with probe->stored_end for the result. Does nothing if the server has not run since the last
 * call. */
void wal_end_find_stored(struct probe *probe, const struct control *control);
/* Like wal_end_read(), with a search that belongs to the caller. */
void wal_end_begin(struct probe *probe, struct wal_end *run, struct timeline timeline, struct lsn from);
/* Ends a search, and forgets its result. */
void wal_end_forget(struct wal_end *run);

/* Whether pg_waldump's errors show the end of WAL: no record can be read after the one that begins at *ret_record. 0:
 * there was none at all. */
bool wal_end_parse(const char *errors, struct lsn *ret_record);

/* Fills `torn_end`, by `timeline` and `end`. */
void wal_end_find_torn(const struct probe *probe, struct pg_status *status);

/* Fills `stored` for a running standby that is delayed or still replays, and so does not know where its WAL ends. */
void wal_end_find_unreplayed(struct probe *probe, struct pg_status *status);

#endif
