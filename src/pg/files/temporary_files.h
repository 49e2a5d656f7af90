/* temporary_files.h - the room that running queries take on the file system of pg_wal, and give back by themselves. */
#ifndef RAFTMGR_PG_FILES_TEMPORARY_FILES_H
#define RAFTMGR_PG_FILES_TEMPORARY_FILES_H

#include "base/base.h"

/* In bytes, with those of tablespaces on that file system. */
uint64_t temporary_files_size(const char *data_directory);
/* Returns false if there can be none. It reads no tablespace, and takes the same time for any number of files. */
bool temporary_files_may_exist(const char *data_directory);

#endif
