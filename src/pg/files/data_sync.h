/*
 * data_sync.h - chooses how a whole data directory is flushed to disk after a crash or a rewind.
 *
 * PostgreSQL calls fsync() for each file, which takes half a minute with 20,000 tables. syncfs() is much faster then.
 * But it also waits for what other programs have written to that file system, so it is used only for many files.
 */
#ifndef RAFTMGR_PG_FILES_DATA_SYNC_H
#define RAFTMGR_PG_FILES_DATA_SYNC_H

#include "base/err.h"

#define DATA_SYNC_MANY_FILES 5000

/* Returns whether the databases have that many files, and the kernel's syncfs() reports write errors. */
bool data_sync_prefers_syncfs(const char *data_directory);

/* Flushes the file systems of the data directory, its WAL and its tablespaces. */
int data_sync_file_systems(const char *data_directory, struct err *err);

#endif
