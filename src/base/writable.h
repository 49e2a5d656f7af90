/* writable.h - tells beforehand whether this user could write at a path. */
#ifndef RAFTMGR_WRITABLE_H
#define RAFTMGR_WRITABLE_H

#include "base/base.h"

/* True if this user may write the file or directory at an absolute path, or make it. parents: the missing directories
 * above it would be made too. */
bool writable_path(const char *path, bool parents);

#endif
