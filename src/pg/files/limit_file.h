/*
 * limit_file.h - raftmgr.limit.conf, which says how much WAL the server keeps. The settings file includes it.
 *
 * The functions return 1 if they have changed the file, so that a running server needs a reload; otherwise 0 or an
 * error.
 */
#ifndef RAFTMGR_PG_FILES_LIMIT_FILE_H
#define RAFTMGR_PG_FILES_LIMIT_FILE_H

#include "base/err.h"

#define WAL_KEEP_ALL "2097151MB" /* the largest wal_keep_size that every platform accepts */

/* Sets max_slot_wal_keep_size. With 0 bytes, the operator's value applies. */
int limit_file_limit_slots(const char *data_directory, uint64_t bytes, struct err *err);
/* Makes the server keep all WAL, or ends that. Unlike a slot, wal_keep_size is in effect from the start of the server,
 * and takes precedence over max_slot_wal_keep_size. */
int limit_file_keep_all(const char *data_directory, bool keeps, struct err *err);

#endif
