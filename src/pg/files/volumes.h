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

/* Notes where the links of the data directory lead, in the file "links": a clone puts WAL and tablespaces there too. */
int volumes_note_links(const struct pg_config *config, struct err *err);
/* Reads that note: a line "OID PATH" for each tablespace, and "0 PATH" for the WAL. Without one, the text is empty. */
void volumes_read_links(const struct pg_config *config, char ret_text[SETTING_TEXT_SIZE]);
/* Finds the path (size PATH_SIZE) with this number in that text. */
bool volumes_find_link(const char *links, unsigned long oid, char *ret_path);

/* This very directory had WAL or a tablespace of this node. */
bool volumes_had(const struct pg_config *config, const char *directory);

/* ERR_REFUSED if the directory belongs on a file system that is not mounted: by the note, or by /etc/fstab.
 * Without config, the note does not count. */
int volumes_check_mounted(const struct pg_config *config, const char *directory, struct err *err);

#endif
