/* data_directory.h - the path and the modes of the data directory, and room for paths in and beside it. */
#ifndef RAFTMGR_PG_FILES_DATA_DIRECTORY_H
#define RAFTMGR_PG_FILES_DATA_DIRECTORY_H

#include "base/err.h"
#include "core/types.h"

#define FILE_PATH_SIZE (PATH_SIZE + 96) /* for a path in the data directory, the state directory or the like */

/* If the data directory is a symbolic link, replaces its path by the link's target, whether the target exists or not.
 * Also removes slashes at the end. So a directory that is renamed, made anew or put beside it is on the file system of
 * the data. Size PATH_SIZE; the path stays unchanged when the result would be longer. */
void data_directory_follow_links(char *data_directory);

/* An absolute path without links above its last name. Nothing need exist there. Size PATH_MAX. False: there is none. */
bool data_directory_resolve(const char *path, char *ret_real);

/* The mode of PostgreSQL's files there: 0640 with group access, else 0600. */
unsigned data_directory_file_mode(const char *data_directory);
/* file_replace() with that mode. */
int data_directory_write(const char *data_directory, const char *path, const void *bytes, size_t length,
                         struct err *err);
/* Makes an empty file with that mode, without a sync, unless it exists already. */
int data_directory_touch(const char *data_directory, const char *path, struct err *err);
/* Makes a directory with PostgreSQL's mode, unless it exists already. */
int data_directory_make(const char *data_directory, const char *path, struct err *err);
/* With group access, lets the group read raftmgr's files at the top level, whenever they were made. */
void data_directory_adapt_modes(const char *data_directory);

/* ERR_SYSTEM, with the folder's name, if pg_wal cannot be opened, or is a link to a bare mount point. */
int data_directory_check_wal(const char *data_directory, struct err *err);

/* PG_VERSION or a directory that PostgreSQL needs for its start is certainly lost. An unreadable one does not count. */
bool data_directory_is_incomplete(const char *data_directory);

/*
 * ERR_SYSTEM, with the remedy, if PostgreSQL would refuse to start in this directory. A running server notices neither
 * its owner and mode, nor at once that files are gone. What cannot be read counts as sound.
 */
int data_directory_check_start(const char *data_directory, struct err *err);

#endif
