/* id_file.h - writes raftmgr.id, the identity of a data directory. daemon/membership/identity.c reads it. */
#ifndef RAFTMGR_PG_FILES_ID_FILE_H
#define RAFTMGR_PG_FILES_ID_FILE_H

#include "base/err.h"
#include "core/types.h"

/* Replaces the file durably. */
int id_file_write(const char *data_directory, uint64_t cluster_id, int32_t node_id, struct directory_id directory,
                  struct err *err);

#endif
