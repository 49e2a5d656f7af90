/* changed_files.h - finds the files that have changed between two lists, and removes them. */
#ifndef RAFTMGR_PG_FILES_CHANGED_FILES_H
#define RAFTMGR_PG_FILES_CHANGED_FILES_H

#include "base/err.h"

/* Writes a list of the relation files. A line has when the file was last changed in any way, its size, and its path. */
int changed_files_list(const char *data_directory, const char *list, struct err *err);

/* Removes each file of the list `now` that is not in the list `before` with the same time and size. The arguments are
 * the paths of the lists. ERR_NOT_FOUND, ERR_SYSTEM. */
int changed_files_remove(const char *before, const char *now, struct err *err);

#endif
