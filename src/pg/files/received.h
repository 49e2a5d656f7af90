/*
 * received.h - WAL that raftmgrd receives for a delayed standby (actions/receive.c): from pg_receivewal's files into
 * the server's.
 *
 * pg_receivewal continues behind the newest file of its directory. In pg_wal this may be a file that PostgreSQL keeps
 * for later WAL. So it writes to a directory inside pg_wal, and complete files are moved from there. The unfinished
 * file is a second link to the same file in pg_wal.
 *
 * While the directory exists, the server may have more WAL than it says. It is removed when the server receives again.
 */
#ifndef RAFTMGR_PG_FILES_RECEIVED_H
#define RAFTMGR_PG_FILES_RECEIVED_H

#include "base/path.h"
#include "pg/files/data_directory.h"
#include "pg/files/wal.h"

struct path received_path(const char *data_directory, const char *name); /* "": the folder itself */
bool received_exists(const char *data_directory);

/* Where pg_receivewal would continue: the start of the unfinished file. False: there is none that it may write to. */
bool received_position(const char *data_directory, uint64_t segment_bytes, struct timeline *ret_timeline,
                       struct lsn *ret_start);

/* pg_receivewal then begins with the segment that holds the byte at `end`. What the server has of it stays. */
int received_begin(const char *data_directory, struct timeline timeline, struct lsn end, uint64_t segment_bytes,
                   struct err *err);

/* Gives the server all that has been received. Only while pg_receivewal does not run. */
int received_give(const char *data_directory, struct err *err);

/* Removes the directory. The server's own files stay. */
void received_forget(const char *data_directory);

#endif
