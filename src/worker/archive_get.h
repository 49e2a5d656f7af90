/*
 * archive_get.h - runs the operator's restore_command for a standby (pg/files/restore_filter.h).
 *
 * When its stream ends, the startup process asks the archive for several files, and handles neither a reload nor an
 * order to promote meanwhile. A slow or dead archive would therefore delay each change of the primary. So the command
 * is ended as soon as raftmgrd has taken it out of the settings file. PostgreSQL then treats the file as not archived.
 */
#ifndef RAFTMGR_WORKER_ARCHIVE_GET_H
#define RAFTMGR_WORKER_ARCHIVE_GET_H

/* Runs the shell command, which fetches the WAL file `name` to `copy`. Returns the exit status for PostgreSQL. */
int archive_get(const char *name, const char *copy, const char *command);

#endif
