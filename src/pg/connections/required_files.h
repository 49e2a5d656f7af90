/* required_files.h - finds files that the settings name, and without which connections can never work. */
#ifndef RAFTMGR_PG_CONNECTIONS_REQUIRED_FILES_H
#define RAFTMGR_PG_CONNECTIONS_REQUIRED_FILES_H

#include "base/err.h"
#include "core/settings/settings.h"

/* Both return ERR_CONFIG, and name the missing file. It counts as missing only if this user can see that it does not
 * exist. */

/* The files for connections to the other members. */
int required_files_of_members(const struct settings *settings, struct err *err);
/* conninfo and its files. A witness needs none. */
int required_files_of_conninfo(const struct settings *settings, struct err *err);

#endif
