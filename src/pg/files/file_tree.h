/* file_tree.h - copies and removes a file, a link, or a small directory with all that is in it. No link is followed. */
#ifndef RAFTMGR_PG_FILES_FILE_TREE_H
#define RAFTMGR_PG_FILES_FILE_TREE_H

#include "base/err.h"

#define FILE_TREE_BYTES_MAX (16U << 20) /* of one file: a list of revoked certificates may be long */

/* Copies durably, with the modes. Left out are: what is missing or may not be read, and files that `to` has already.
 * ERR_TOO_BIG, ERR_NO_SPACE, ERR_SYSTEM. */
int file_tree_copy(const char *from, const char *to, struct err *err);

/* Removes what belongs to this user. Files of others stay, with the directories above them. ERR_SYSTEM. */
int file_tree_remove(const char *path, struct err *err);

#endif
