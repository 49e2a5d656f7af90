/*
 * restore_filter.h - prevents restore_command from replacing a file in pg_wal with a copy that has less WAL.
 *
 * A standby asks the archive before it looks in pg_wal, and renames the result over its own file without reading it
 * (KeepFileRestoredFromArchive() in PostgreSQL). An unfinished or damaged copy would destroy WAL that the standby has
 * confirmed. Therefore the settings file wraps the operator's command: after it has succeeded, raftmgr-worker compares
 * the two files. If the worker rejects the copy, the command fails, and PostgreSQL reads its own file.
 *
 * A value of ALTER SYSTEM would win over the settings file, so it is wrapped in postgresql.auto.conf, where ALTER
 * SYSTEM RESET finds it. The worker fails while the settings file has an empty command, so that file still turns the
 * archive off.
 */
#ifndef RAFTMGR_PG_FILES_RESTORE_FILTER_H
#define RAFTMGR_PG_FILES_RESTORE_FILTER_H

#include "base/buf.h"
#include "pg/files/config.h"

/* The option of raftmgr-worker that runs the command (worker/archive_get.h). Its arguments: %f, %p, the command. */
#define RESTORE_FILTER_OPTION "--get-wal"

bool restore_filter_is_wrapped(const char *command);
/* Copies the operator's own command, whether it is wrapped or not. False: it does not fit, and `ret` is empty. */
bool restore_filter_unwrap(const char *command, char *ret, size_t size);
/* Replaces the buffer's content by the command in exactly one wrapper, without a zero byte. An empty one stays empty.
 */
void restore_filter_wrap(const char *command, struct buf *ret);

/*
 * Fills an empty buffer with the wrapped command and a zero byte. The operator's command comes from raftmgr.conf, or
 * else from PostgreSQL's configuration files. If there is none, the result is the empty string.
 */
void restore_filter_command(const struct pg_config *config, struct buf *ret);

/*
 * Returns whether the file at `copy` may replace the file `name` in the same directory. That is true if there is no
 * such file, or if both are equal. Otherwise the first WAL record in which they differ must be valid in the copy, and
 * invalid in the server's own file. A history file may only be extended.
 */
bool restore_filter_accepts(const char *name, const char *copy);

/* The same for a file at any path. Returns true only if the copy repairs it, and not if both are equal. */
bool restore_filter_repairs(const char *name, const char *path, const char *copy);

/* The segment differs from this earlier copy of its beginning, and the copy has a valid record at that place. */
bool restore_filter_was_overwritten(const char *path, const char *copy);

#endif
