/*
 * clone_paths.h - where a clone is copied to, and where it puts the data that was there before.
 *
 * Usually the old data directory gets another name, and the copy takes its place. A directory that is "fixed" cannot be
 * renamed: it is a mount point, or its parent belongs to another user. Then both are inside of it: the copy is made in
 * DATA/raftmgr.copy and moved up when it is complete, and the old data is kept in DATA/raftmgr.old/pgsql_tmp.NUMBER.
 * Base backups and pg_rewind leave out names that begin with pgsql_tmp, so the old data never travels to another node.
 */
#ifndef RAFTMGR_PG_FILES_CLONE_PATHS_H
#define RAFTMGR_PG_FILES_CLONE_PATHS_H

#include "base/path.h"
#include "core/types.h"

#define DISCARD_COMMAND "\"rmctl node reinit NODE --discard-old-data\""
#define CLONE_OLD "raftmgr.old"
#define CLONE_OLD_PREFIX "pgsql_tmp."
#define CLONE_MOVING CLONE_OLD "/" CLONE_OLD_PREFIX "moving" /* old data whose entries are being moved */
#define CLONE_OLD_UPGRADED "upgraded-" /* after that prefix: what an upgrade has left. No server can run on it */

/* True for an existing directory that cannot be renamed. */
bool clone_paths_is_fixed(const char *directory);

/* Where the copy is made. */
struct path clone_paths_copy(const char *data_directory);
/* Where an unfinished copy is moved while it is being removed. */
struct path clone_paths_remains(const char *directory);
/* Where old data is kept; suffix tells the clones of a node apart. */
struct path clone_paths_aside(const char *directory, const char *suffix);

/* True for an entry of a fixed data directory that is not part of its data: raftmgr's directories, and lost+found. */
bool clone_paths_is_foreign(const char *name);

/* True when the directory holds data that a clone or a restore has put inside of it. */
bool clone_paths_has_old(const char *data_directory);
/* The same for the directories of its WAL and its tablespaces, which only a restore uses so. */
bool clone_paths_has_old_outside(const char *data_directory);
/* ERR_REJOIN, with the remedy, if one of these two holds: pg_rewind would delete that data. */
int clone_paths_check_rewind(const char *data_directory, struct err *err);

#endif
