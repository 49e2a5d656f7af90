/*
 * wal_files.h - the files in pg_wal as the rules see them: their names, and the notes that say what the archiver still
 * has to do.
 *
 * PostgreSQL knows the notes NAME.ready and NAME.done. It removes no WAL of a primary that lacks the second, and passes
 * over other endings. So a file with one of raftmgr's notes is kept, and does not hold up the archiver.
 */
#ifndef RAFTMGR_CORE_WAL_WAL_FILES_H
#define RAFTMGR_CORE_WAL_WAL_FILES_H

#include "core/server/instance.h"

#define WAL_NAME_SIZE 25

struct wal_name {
    char text[WAL_NAME_SIZE];
};

enum archive_note {
    NOTE_NONE,
    NOTE_READY,
    NOTE_DONE,
    NOTE_QUEUED,  /* the file waits for its turn to be ready */
    NOTE_ASIDE,   /* the archive has refused the file */
    NOTE_DOUBTED, /* it has refused the file for good, and may not have it whole. This is not pending */
    NOTE_KINDS
};

/* One look at a name in pg_wal. */
struct wal_file {
    char name[NAME_SIZE];
    int64_t size; /* -1: there is no such file */
    bool notes[NOTE_KINDS];
};

/* The file still has to go to the archiver. */
bool wal_file_is_pending(const struct wal_file *file);

/*
 * Returns the rows of the server's history. pg_wal may have segments of more timelines than pg->history has room for.
 * The observer then keeps all rows, and the result is valid until its next status.
 */
struct history_rows wal_file_history(const struct pg_status *pg);
/* The timeline of the server's record that ends at `end`. */
struct timeline wal_file_timeline_at(const struct pg_status *pg, struct lsn end);
/* The file of the segment that begins at `at`, on the server's history. */
struct wal_name wal_file_name_segment(const struct pg_status *pg, struct lsn at);
/* The same on any timeline. */
struct wal_name wal_file_name(struct timeline timeline, struct lsn at, uint64_t segment_bytes);
struct wal_name wal_file_name_history(struct timeline timeline);

/* A segment of an earlier timeline of the server's history, which begins where that timeline had ended already. */
bool wal_file_is_past_fork(const struct pg_status *pg, const char *name);
bool wal_file_is_history(const char *name);
bool wal_file_is_segment(const char *name);
/* With which a name begins; 0: it is no file of WAL. */
struct timeline wal_file_timeline(const char *name);
/* The beginning of the segment that a file is about: a segment, a part of one, or the note of a backup. */
bool wal_file_position(const char *name, uint64_t segment_bytes, struct lsn *ret_at);

#endif
