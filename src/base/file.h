/* file.h - reads small files as a whole, and replaces them durably: temporary file, fsync, rename, fsync of the
 * directory. */
#ifndef RAFTMGR_FILE_H
#define RAFTMGR_FILE_H

#include "base/buf.h"
#include "base/err.h"

/* Appends the whole file to *ret_text (initialised by the caller with a maximum). ERR_NOT_FOUND when there is none. */
int file_read(const char *path, struct buf *ret_text, struct err *err);

/* Reads a text of at most max - 1 bytes and ends it with a zero. The caller releases *ret_text, also when this fails.
 */
int file_read_text(const char *path, size_t max, struct buf *ret_text, struct err *err);

/* Reads the first size - 1 bytes of a file into text, and ends them with a zero. The path is relative to an open
 * directory, or to AT_FDCWD. Returns the length; -1 with errno when the file cannot be read. */
ssize_t file_read_start(int directory, const char *path, char *text, size_t size);

/* Replaces the content of the file, durably and atomically; mode as open(2). If this fails, the old file stays. The
 * one exception is a failed sync of the directory: then the new file is in place, and after a crash either of the
 * two may be there. */
int file_replace(const char *path, const void *bytes, size_t length, unsigned mode, struct err *err);

/* Removes the file durably. It need not be there. */
int file_remove(const char *path, struct err *err);

/* Syncs a directory with fsync, so that a created, renamed or removed file in it stays so after a crash. */
int file_sync_dir(const char *path, struct err *err);
/* The same for the directory that holds path. */
int file_sync_parent(const char *path, struct err *err);

/* Makes a directory, unless it exists already. */
int file_make_directory(const char *path, unsigned mode, struct err *err);
/* Makes the missing directories above path. */
int file_make_parents(const char *path, unsigned mode, struct err *err);

/* True when something exists at path. */
bool file_exists(const char *path);
/* The two paths have the same text, or lead to the same file. */
bool file_is_same(const char *left, const char *right);

#endif
