/*
 * saved_wal.h - a copy of the WAL that a standby is about to receive again (G3.23).
 *
 * A WAL receiver begins at the start of a segment, and overwrites what the standby has replayed from it. If the
 * upstream's copy is damaged or different, the standby could never start again. So that part of the segment is saved in
 * pg_wal/raftmgr-saved, under a name that consists of the data directory's identity and the segment's name.
 *
 * Only raftmgr-worker reads and writes the copy, because that takes many seconds on a slow disk.
 */
#ifndef RAFTMGR_PG_FILES_SAVED_WAL_H
#define RAFTMGR_PG_FILES_SAVED_WAL_H

#include "pg/files/wal_pages.h"

#define SAVED_WAL_OPTION "--saved-wal" /* of raftmgr-worker, followed by TASK DATA IDENTITY TIMELINE POSITION */

/* Returns whether there is a copy, or a part of one. */
bool saved_wal_exists(const char *data_directory);
/* Returns whether there is a complete copy of the segment up to `end`. */
bool saved_wal_reaches(const struct segments *segments, struct directory_id directory, struct lsn end);
/* Waits until no other process is saving. The returned descriptor holds the lock, and is -1 if there is none. */
int saved_wal_lock(const char *data_directory);
/* Saves the segment up to `end` durably, in place of any earlier copy. */
int saved_wal_write(const struct segments *segments, struct directory_id directory, struct lsn end, struct err *err);
/* Removes the copy, if there is one. */
int saved_wal_drop(const char *data_directory, struct err *err);
/* Puts back the pages that have been overwritten with other bytes. No WAL receiver may be running. */
int saved_wal_restore(const char *data_directory, struct directory_id directory, struct err *err);

#endif
