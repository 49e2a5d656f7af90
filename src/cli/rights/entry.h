/* entry.h - gives up root around the reading of a configuration file. pg/node_user.h chooses the user. */
#ifndef RAFTMGR_CLI_RIGHTS_ENTRY_H
#define RAFTMGR_CLI_RIGHTS_ENTRY_H

#include "pg/node_user.h"

/* For root: finds the user for this file, and stays root. */
int entry_find_user(const char *config, enum node_user_sign sign, uid_t *ret, struct err *err);

/*
 * Call these two around the reading of a configuration. The first one gives up root, unless the file is a pipe, root's
 * alone, or a person's copy that the node's user cannot read. Then the second one does.
 */
void entry_begin(const char *config, enum node_user_sign sign);
/* For a caller that reads in a child process, or loads no library of that user. It also stays root for any file of root
 * that the user cannot read. */
void entry_begin_unless_closed(const char *config, enum node_user_sign sign);
void entry_finish(const char *config, const struct settings *settings, enum node_user_sign sign);

#endif
