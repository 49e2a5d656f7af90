/* exposed.h - finds files and directories that other users of this host could change. */
#ifndef RAFTMGR_BASE_EXPOSED_H
#define RAFTMGR_BASE_EXPOSED_H

#include "base/base.h"

/*
 * True: a user other than root and this process's can write the path, or replace it by way of a directory above.
 * ret says so, with the command that helps. A group counts as the operator's choice. What is missing is not exposed.
 */
bool exposed_path(const char *path, char *ret, size_t size);

#endif
