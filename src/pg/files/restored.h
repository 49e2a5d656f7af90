/*
 * restored.h - a data directory from a backup without its WAL, until its server has replayed what it needs.
 *
 * pg_basebackup brings this WAL along. Other programs leave it in an archive or on the primary. Without an upstream the
 * server would wait for ever, because raftmgr also empties restore_command then.
 */
#ifndef RAFTMGR_PG_FILES_RESTORED_H
#define RAFTMGR_PG_FILES_RESTORED_H

#include "pg/files/config.h"
#include "pg/files/wal.h"

/* The directory is a backup on which no server has run yet. */
bool restored_is_unstarted(const struct pg_config *config);
/* True while the server is not consistent, and the WAL that it starts with is not in pg_wal. */
bool restored_needs_wal(const struct pg_config *config, const struct control *control);

/*
 * A backup contains the raftmgr.id of the data that it was taken from, but not that data's later commits. So raftmgr.id
 * names the backup_label beside which it was written, by this number; 0: there is no label.
 */
uint64_t restored_hash_label(const char *data_directory);
/* For a stopped server: raftmgr.id has come with a backup. The mark of an unpermitted primary applies to a copy too. */
bool restored_has_old_identity(const char *data_directory);

/*
 * Up to PostgreSQL 14, an exclusive backup puts backup_label into the data directory of the running primary. After a
 * crash that directory would look like the backup. So the very file is noted while the primary runs, and is renamed
 * when the server has stopped, as a shutdown does. A restored label is another file, and stays.
 */
void restored_note_own_label(const struct pg_config *config);
void restored_remove_own_label(const struct pg_config *config);

#endif
