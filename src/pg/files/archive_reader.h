/*
 * archive_reader.h - the ways to a file of the WAL archive: restore_command, and the paths that the archiver writes to.
 */
#ifndef RAFTMGR_PG_FILES_ARCHIVE_READER_H
#define RAFTMGR_PG_FILES_ARCHIVE_READER_H

#include "pg/files/config.h"
#include "pg/files/settings_text.h"

#define ARCHIVE_PATHS_MAX 32       /* different words with %f in archive_command */
#define ARCHIVE_COMMAND_SIZE 32768 /* with its placeholders filled in */

/* One row: the two texts of archive_reader_open(). raftmgr's own file empties restore_command without an upstream. */
#define ARCHIVE_READER_SQL                                                                                             \
    "SELECT CASE WHEN coalesce(current_setting('archive_library', true), '') = ''"                                     \
    " THEN current_setting('archive_command') ELSE (SELECT setting || '/%f' FROM pg_file_settings"                     \
    "  WHERE lower(name) = 'basic_archive.archive_directory' ORDER BY seqno DESC LIMIT 1) END"                         \
    ", (SELECT setting FROM pg_file_settings WHERE lower(name) = 'restore_command'"                                    \
    "  AND sourcefile NOT LIKE '%/" SETTINGS_FILE "' ORDER BY seqno DESC LIMIT 1)"

/* Ends with 0 if the archive has an equal copy, and with ARCHIVE_DIFFERS if it has another one. Arguments: a directory,
 * the file, a place for a copy, and archive_file. */
#define ARCHIVE_DIFFERS 3
extern const char archive_compare_script[];

/* A command that is too long is empty here, because a part of it may do something else than the whole. */
struct archive_reader {
    char archive_command[ARCHIVE_TEXT_SIZE];
    char restore_command[ARCHIVE_TEXT_SIZE];
    bool archive_too_long, restore_too_long;
    bool has_library; /* archive_reader_read() has found archive_library, which only a server can run */
};

/* One file of the archive, as arguments for a script that runs in the data directory. It must not be copied. */
struct archive_file {
    char restore[ARCHIVE_COMMAND_SIZE]; /* a command that fetches it; "": there is none */
    size_t path_count;
    const char *paths[ARCHIVE_PATHS_MAX]; /* where it may lie; they point into the next field */
    char path_texts[ARCHIVE_COMMAND_SIZE];
};

/* The restore_command of raftmgr.conf goes first. Without any, pgBackRest's is known from its archive_command. */
void archive_reader_open(struct archive_reader *reader, const struct pg_config *config, const char *archive_command,
                         const char *restore_command);
/* The same with the settings of the configuration files. The two texts apply if the files lack these settings. */
void archive_reader_read(struct archive_reader *reader, const struct pg_config *config, const char *archive_command,
                         const char *restore_command);
/* Returns ERR_TOO_BIG, with the remedy, if a command is too long or names too many paths. */
int archive_reader_check(const struct archive_reader *reader, struct err *err);
/* Fills in the placeholders as PostgreSQL does: %f is `name`, and %p is `copy`. False: the result is too long. */
bool archive_reader_fill(const char *text, size_t length, const char *name, const char *copy,
                         char ret[ARCHIVE_COMMAND_SIZE]);
/*
 * Copies a restore_command, and turns pgBackRest's asynchronous mode off in it. That mode expects requests in order, so
 * any other request empties the queue that the server's own command waits for.
 */
void archive_reader_make_direct(const char *command, char ret[ARCHIVE_COMMAND_SIZE]);
/* Derives a restore_command from the archive_command in the configuration files. "": that is not possible. */
void archive_reader_derive(const struct pg_config *config, char ret[ARCHIVE_COMMAND_SIZE]);
/* `copy`: where the command puts the file. */
void archive_reader_find(const struct archive_reader *reader, const char *name, const char *copy,
                         struct archive_file *ret);

#endif
