/* wal_folder.h - pg_wal as a whole: what is in it, how much room it has, and the removal of old segments. */
#ifndef RAFTMGR_PG_FILES_WAL_FOLDER_H
#define RAFTMGR_PG_FILES_WAL_FOLDER_H

#include "core/instance.h"
#include "pg/files/wal.h"

struct wal_folder {
    struct wal_room room; /* checkpoint_bytes is not set */
    uint64_t found;       /* complete segments of the server's history from the given position on */
    struct lsn backup;    /* where the newest base backup of a primary began; 0: pg_wal shows none */
};

/* False: pg_wal or the control file cannot be read. */
bool wal_folder_look(const char *data_directory, const struct pg_status *pg, struct lsn from, struct wal_folder *ret);

/* The file of the segment that begins at `at`, on the server's history. Size WAL_NAME_SIZE. */
void wal_folder_name(const struct pg_status *pg, struct lsn at, char *ret_name);
/* The beginning of the segment that a file is about: a segment, a part of one, or the note of a backup. */
bool wal_folder_position(const char *name, uint64_t segment_bytes, struct lsn *ret_at);
/* The size of a file in pg_wal; -1: there is none. */
int64_t wal_folder_size(const char *data_directory, const char *name);

/*
 * A promotion with an archive renames the last segment of the old timeline to NAME.partial. If that timeline also began
 * in this segment, PostgreSQL needs NAME to serve a client that is still on the timeline before. So NAME is put back,
 * as a file that is not to be archived.
 */
void wal_folder_restore_passed(const char *data_directory, const struct pg_status *pg);

/*
 * Removes the segments before this position, in place of a server that has no room to do so. Those stay that wait for
 * the archive, and those that a slot of another program holds.
 */
void wal_folder_remove_before(const char *data_directory, uint64_t segment_bytes, struct lsn before);

#endif
