/* old_path.h - the path of a repmgr.conf still leads to the raftmgr.conf of the same node. */
#ifndef RAFTMGR_CLI_OLD_PATH_H
#define RAFTMGR_CLI_OLD_PATH_H

#include "base/base.h"

/* The first line of a raftmgr.conf that `rmctl migrate` has made: before and after the path of the repmgr.conf. */
#define OLD_PATH_BEFORE "# Made by \"rmctl migrate\" from "
#define OLD_PATH_AFTER ". See raftmgr.conf(5).\n"

/* The raftmgr.conf that is meant by this path, in ret_other (size PATH_SIZE); or the path itself. */
const char *old_path_replace(const char *path, char *ret_other);
/* This is a configuration of repmgr, and its node has no raftmgr.conf. */
bool old_path_stands_alone(const char *path);
/* `rmctl migrate` has made this raftmgr.conf from a repmgr.conf. */
bool old_path_was_migrated(const char *path);

#endif
