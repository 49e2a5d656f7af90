/* package.h - what an upgrade of PostgreSQL's package would do to the server, and whether one is under way. */
#ifndef RAFTMGR_PG_FILES_PACKAGE_H
#define RAFTMGR_PG_FILES_PACKAGE_H

#include <sys/types.h>

#include "core/types.h"

#define PACKAGE_UNIT_SIZE 256

/* The running server belongs to an active unit of the distribution, which an upgrade stops. Size PACKAGE_UNIT_SIZE. */
bool package_find_unit(const char *data_directory, char *ret_unit);
/* The same for a server's process. */
bool package_find_unit_of(pid_t server, char *ret_unit);
/* The same name from the text of /proc/PID/cgroup, whether the unit is active or not. */
bool package_parse_unit(const char *cgroups, char *ret_unit);

/* These are the programs of a Debian package, and dpkg works or has just done so. Size NAME_SIZE. */
bool package_may_be_changing(const char *bindir, char *ret_name);

#endif
