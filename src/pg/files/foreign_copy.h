/*
 * foreign_copy.h - removes what belongs to the source of a standby cluster from a copy of its data.
 *
 * With the source's settings, the copy would write to the source's archive, delete files there, or run its scripts.
 * Such lines become comments. Files outside the data directory and the configuration's directory are never edited.
 */
#ifndef RAFTMGR_PG_FILES_FOREIGN_COPY_H
#define RAFTMGR_PG_FILES_FOREIGN_COPY_H

#include "pg/files/config.h"

/* Cleans the data directory, before this node's own files are put back. A new cluster takes over the parameters that a
 * raftmgr source shares between its nodes, such as shared_preload_libraries, if `keeps_shared` is set. */
int foreign_copy_clean(const struct pg_config *config, bool keeps_shared, struct err *err);

/* Disables the source's settings in the files beside postgresql.conf, after they were copied separately. */
int foreign_copy_clean_config(const struct pg_config *config, struct err *err);

/* Before a start: disables the source's settings in a backup that was restored without `rmctl standby clone`. */
int foreign_copy_clean_restored(const struct pg_config *config, struct err *err);

#endif
