/*
 * archive_notes.h - the empty files in pg_wal/archive_status, which say what the archiver still has to do.
 *
 * PostgreSQL knows NAME.ready and NAME.done. It removes no WAL of a primary that lacks the second, and passes over
 * other endings. So a file with one of raftmgr's endings is kept, and does not hold up the archiver.
 */
#ifndef RAFTMGR_PG_FILES_ARCHIVE_NOTES_H
#define RAFTMGR_PG_FILES_ARCHIVE_NOTES_H

#include "base/err.h"
#include "core/types.h"

enum archive_note {
    NOTE_READY,
    NOTE_DONE,
    NOTE_QUEUED,  /* a history file that waits for its turn */
    NOTE_ASIDE,   /* the archive has refused the file */
    NOTE_DOUBTED, /* it has refused the file for good, and may not have it whole. This is not pending */
    NOTE_KINDS
};

bool archive_notes_has(const char *data_directory, const char *name, enum archive_note note);
/* The file has a note other than NOTE_DONE and NOTE_DOUBTED. */
bool archive_notes_is_pending(const char *data_directory, const char *name);

/* False: there was no note `from`, or it could not be changed. */
bool archive_notes_change(const char *data_directory, const char *name, enum archive_note from, enum archive_note to);
/* Gives the file this note in place of NOTE_DONE or of none. A pending file stays as it is. */
int archive_notes_owe(const char *data_directory, const char *name, enum archive_note note, struct err *err);
void archive_notes_remove(const char *data_directory, const char *name, enum archive_note note);
int archive_notes_sync(const char *data_directory, struct err *err);

/* Visits each note other than NOTE_DONE. visit may change that note. False: the folder cannot be read. */
bool archive_notes_each(const char *data_directory, void (*visit)(void *ctx, const char *name, enum archive_note note),
                        void *ctx);

#endif
