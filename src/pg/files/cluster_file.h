/*
 * cluster_file.h - a copy of the settings of the cluster and its members in the data directory.
 *
 * The Raft log is in no backup. So this is how a cluster that is founded on restored data learns them. No running
 * cluster reads the file.
 */
#ifndef RAFTMGR_PG_FILES_CLUSTER_FILE_H
#define RAFTMGR_PG_FILES_CLUSTER_FILE_H

#include "base/err.h"
#include "core/settings/inheritance.h"

#define CLUSTER_FILE "raftmgr.cluster-settings"

/* Writes `settings`, `common` and `members`, if they have changed. A cluster with nothing but defaults does without the
 * file. */
int cluster_file_write(const char *data_directory, const struct inheritance *left, struct err *err);

/* Fills `settings`, `common` and `members` from the file in this directory, if there is one. */
int cluster_file_read(const char *directory, struct inheritance *ret, struct err *err);

#endif
