/*
 * volumes.h - where this node's data lies: its directories for WAL and tablespaces, and the mounted file systems.
 *
 * The data directory shows both only while it is there. So they are noted in the file "volumes" of the state directory.
 */
#ifndef RAFTMGR_PG_FILES_VOLUMES_H
#define RAFTMGR_PG_FILES_VOLUMES_H

#include "base/err.h"
#include "pg/files/config.h"

/* Notes them, while the server runs. Writes only what has changed. */
int volumes_note(const struct pg_config *config, struct err *err);

/* This very directory had WAL or a tablespace of this node. */
bool volumes_had(const struct pg_config *config, const char *directory);

/* ERR_REFUSED if the directory belongs on a file system that is not mounted: by the note, or by /etc/fstab. */
int volumes_check_mounted(const struct pg_config *config, const char *directory, struct err *err);

#endif
