/*
 * saved_wal.h - a copy of the WAL that a standby is about to receive again (G3.23).
 *
 * A WAL receiver begins at the start of a segment, and overwrites what the standby has replayed from it. If the
 * upstream's copy is damaged or different, the standby could never start again. So that part of the segment is saved in
 * pg_wal/raftmgr-saved, under a name that consists of the data directory's identity and the segment's name.
 */
#ifndef RAFTMGR_PG_FILES_SAVED_WAL_H
#define RAFTMGR_PG_FILES_SAVED_WAL_H

#include "pg/files/wal_pages.h"

/* Saves the segment up to `end` durably, in place of any earlier copy. */
int saved_wal_write(const struct segments *segments, struct directory_id directory, struct lsn end, struct err *err);
/* Removes the copy, if there is one. */
int saved_wal_drop(const char *data_directory, struct err *err);
/* Puts back the pages that have been overwritten with other bytes. The server must be stopped. */
int saved_wal_restore(const char *data_directory, struct directory_id directory, struct err *err);

#endif
