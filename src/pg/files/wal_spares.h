/*
 * wal_spares.h - takes the segments away that a standby has recycled for WAL which will never come.
 *
 * A promotion removes each such segment of the old timeline, with a sync of the directory, before the server accepts
 * writes. After a large checkpoint there are hundreds. To remove the name of a file that is still in use costs next to
 * nothing. So the files are held, and their blocks are freed when the promotion is over.
 */
#ifndef RAFTMGR_PG_FILES_WAL_SPARES_H
#define RAFTMGR_PG_FILES_WAL_SPARES_H

#include "core/wal/wal_files.h"

#define WAL_SPARES_KEPT 2 /* for the first commits: the promotion renames them */

/* No receiver may run. The WAL of `timeline` ends at `end`; if the segment behind that has WAL nevertheless, or the
 * disk is nearly full, nothing is done. Returns how many segments are gone. */
size_t wal_spares_drop(const char *data_directory, struct timeline timeline, struct lsn end);

#endif
