/* archive_commands.h - the archive_command and restore_command that apply to a node, and the programs they need. */
#ifndef RAFTMGR_PG_FILES_ARCHIVE_COMMANDS_H
#define RAFTMGR_PG_FILES_ARCHIVE_COMMANDS_H

#include "base/words.h"
#include "pg/files/restore_filter.h"

/* A command that does not fit is empty. archive_reader_check() reports it. */
struct archive_commands {
    char archive[ARCHIVE_SETTING_SIZE];
    char restore[ARCHIVE_SETTING_SIZE]; /* without raftmgr's wrapper */
    bool mode_on, has_library;
    bool restore_altered; /* ALTER SYSTEM has set it, which overrides raftmgr.conf */
};

/* Takes one line of PostgreSQL's configuration, as a named_setting_fn whose context is the struct. */
void archive_commands_take(void *context, const char *file, const char *name, const char *value);
/* Applies raftmgr.conf after the last line, and empties an archive_command that the server would not use. */
void archive_commands_finish(struct archive_commands *commands, const struct pg_config *config);
/* Does both for this node's configuration files. */
void archive_commands_read(struct archive_commands *ret, const struct pg_config *config);

/*
 * Fills empty `ret` with a command line that prints the first program of `command` that cannot be run, or nothing. It
 * runs none of them. A program in the data directory is skipped unless `has_data`. Returns false if there is nothing to
 * look up.
 */
bool archive_commands_lookup(const char *command, const char *data_directory, bool has_data, struct words *ret);

#endif
