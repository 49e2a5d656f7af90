/*
 * given_path.h - paths that root names on the command line, and that may lead through another user's directory.
 *
 * That user can put a link there, so that root reads a secret for it, or gives it a directory of the system.
 */
#ifndef RAFTMGR_CLI_RIGHTS_GIVEN_PATH_H
#define RAFTMGR_CLI_RIGHTS_GIVEN_PATH_H

#include <stdio.h>

#include "base/err.h"

/* For root: ERR_REFUSED if another user's link leads from `given` to a place `real` that is not that user's. */
int given_path_check(const char *given, const char *real, struct err *err);

/* Opens a file or pipe for reading, as fopen() does. Root gets EACCES if such a link leads to a file that its owner
 * cannot read. */
FILE *given_path_open(const char *given);

#endif
