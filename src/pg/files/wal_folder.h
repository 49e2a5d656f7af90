/* wal_folder.h - pg_wal as a whole: what is in it, how much room it has, and copies of segments. */
#ifndef RAFTMGR_PG_FILES_WAL_FOLDER_H
#define RAFTMGR_PG_FILES_WAL_FOLDER_H

#include "core/wal/wal_ports.h"
#include "pg/files/wal.h"

/* checkpoint_bytes is not set. False: pg_wal or the control file cannot be read. */
bool wal_folder_look(const char *data_directory, const struct pg_status *pg, struct wal_room *ret);
/* The size of a file in pg_wal; -1: there is none. */
int64_t wal_folder_size(const char *data_directory, const char *name);
/* Visits the segments in a folder. False: it cannot be read. */
bool wal_folder_each(const char *parent, const char *folder, wal_visit_fn visit, void *ctx);
/* Copies a segment into a folder, where it appears whole and durably, or not at all. */
int wal_folder_copy(const char *from, const char *folder, const char *name, struct err *err);

#endif
