/* archive_notes.h - the empty files in pg_wal/archive_status: core/wal/wal_files.h says what they mean. */
#ifndef RAFTMGR_PG_FILES_ARCHIVE_NOTES_H
#define RAFTMGR_PG_FILES_ARCHIVE_NOTES_H

#include "core/wal/wal_ports.h"

/* Fills in the notes of the file. */
void archive_notes_look(const char *data_directory, struct wal_file *file);
/* These three are described in core/wal/wal_ports.h. */
int archive_notes_change(const char *data_directory, const char *name, enum archive_note from, enum archive_note to,
                         struct err *err);
int archive_notes_sync(const char *data_directory, struct err *err);
bool archive_notes_each(const char *data_directory, wal_visit_fn visit, void *ctx);

#endif
