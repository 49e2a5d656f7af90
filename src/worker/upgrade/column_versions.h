/* column_versions.h - the part of column_versions.c that needs no server. */
#ifndef RAFTMGR_WORKER_UPGRADE_COLUMN_VERSIONS_H
#define RAFTMGR_WORKER_UPGRADE_COLUMN_VERSIONS_H

#include "base/base.h"

/* Takes the option pg_attver out of the statements of a dump. Its length stays. */
void column_versions_blank(char *dump, size_t length);

#endif
