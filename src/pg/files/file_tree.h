/* file_tree.h - two uses of base/tree.h. */
#ifndef RAFTMGR_PG_FILES_FILE_TREE_H
#define RAFTMGR_PG_FILES_FILE_TREE_H

#include "base/tree.h"

#define FILE_TREE_BYTES_MAX TREE_SMALL_BYTES_MAX

static inline int file_tree_copy(const char *from, const char *to, struct err *err)
{
    return tree_copy(from, to, TREE_OWN_FILES, NULL, err);
}

static inline int file_tree_remove(const char *path, struct err *err)
{
    return tree_remove(path, 0, err);
}

#endif
