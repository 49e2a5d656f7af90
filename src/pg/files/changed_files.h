/* changed_files.h - finds the files that have changed between two lists, and removes them. */
#ifndef RAFTMGR_PG_FILES_CHANGED_FILES_H
#define RAFTMGR_PG_FILES_CHANGED_FILES_H

#include "base/buf.h"
#include "base/err.h"

/* Writes a list of the relation files. A line has when the file was last changed in any way, its size, and its path. */
int changed_files_list(const char *data_directory, const char *list, struct err *err);

struct changed_files {
    struct buf text;
    const char **paths; /* sorted */
    size_t count;
};

/* Finds each file of the list `now` that is not in the list `before` with the same time and size. The arguments are the
 * paths of the lists. *ret must be zeroed. ERR_NOT_FOUND, ERR_SYSTEM. */
int changed_files_find(const char *before, const char *now, struct changed_files *ret, struct err *err);
void changed_files_release(struct changed_files *files);
bool changed_files_have(const struct changed_files *files, const char *path);
/* Finds them, and removes them. */
int changed_files_remove(const char *before, const char *now, struct err *err);

#endif
