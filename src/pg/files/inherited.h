/*
 * inherited.h - reads what an earlier cluster has left in the files of this server (core/settings/inheritance.h).
 *
 * After a major upgrade, postgresql.conf may still include the files of the old data directory. Those are in force
 * then, so they count.
 */
#ifndef RAFTMGR_PG_FILES_INHERITED_H
#define RAFTMGR_PG_FILES_INHERITED_H

#include "base/err.h"
#include "core/settings/inheritance.h"
#include "pg/files/config.h"

/* Fills all but `policy`. hba_file: as the server names it; "": not known. The rules of `cluster_id` are left out. */
int inherited_read(const struct pg_config *config, const char *hba_file, uint64_t cluster_id, struct inheritance *ret,
                   struct err *err);

#endif
