/* data_inspection.c - see data_inspection.h. */
#include "daemon/keepers/data_inspection.h"

#include <sys/stat.h>

#include "base/our_file.h"
#include "base/text.h"
#include "core/problems/mentions.h"
#include "pg/clone/old_data.h"
#include "pg/connections/environment.h"
#include "pg/files/archive_reader.h"
#include "pg/files/clone_paths.h"
#include "pg/files/foreign_timeline.h"
#include "pg/files/own_files.h"
#include "pg/files/settings_file.h"
#include "pg/files/volume_stamps.h"
#include "pg/files/wal.h"

#define LARGE_LOG_MB 256

static void inspection_note(struct data_inspection *found, enum problem_source source, const char *text)
{
    assert(found->count < ARRAY_LEN(found->problems));
    found->problems[found->count].source = source;
    (void)text_copy(found->problems[found->count++].text, TEXT_SIZE, text);
}

static void inspection_tell(struct data_inspection *found, enum problem_source source, const char *effect,
                            const char *reason)
{
    char text[TEXT_SIZE] = "";

    if (reason[0])
        (void)text_print(text, sizeof text, "%s: %s", effect, reason);
    inspection_note(found, source, text);
}

static void inspection_tell_timeline(struct data_inspection *found, const struct pg_config *config)
{
    struct timeline foreign = foreign_timeline_noted(config, found->token);
    char text[TEXT_SIZE] = "";

    if (foreign.no != 0)
        (void)text_print(text, sizeof text,
                         "%08" PRIX32 ".history in the archive is not this cluster's, and would mislead a restore too. "
                         "Run \"rmctl archive repair DIRECTORY --take-out %08" PRIX32 "\", then \"rmctl restart NODE\"",
                         foreign.no, foreign.no);
    inspection_tell(found, SOURCE_TIMELINE, "does not use restore_command", text);
}

static void inspection_tell_history(struct data_inspection *found, const struct pg_config *config)
{
    struct timeline timeline = found->timeline;
    struct history history;
    char text[TEXT_SIZE] = "";

    if (found->runs && timeline.no > 1 && history_read(config->data_directory, timeline, &history, NULL) < 0)
        (void)text_print(text, sizeof text, "pg_wal/%08" PRIX32 ".history is missing or damaged: %s", timeline.no,
                         found->state == PG_PRIMARY ? "run \"rmctl switchover\", then \"rmctl node reinit NODE\""
                                                    : MENTION_REBUILD);
    inspection_tell(found, SOURCE_HISTORY, "no node could follow it, or be rewound or cloned from it", text);
}

static void inspection_tell_old_data(struct data_inspection *found, const struct pg_config *config)
{
    struct old_data old;
    char text[TEXT_SIZE] = "";
    char more[48] = "";

    old_data_find(config, false, &old);
    if (old.large > 1)
        (void)text_print(more, sizeof more, " and %u more", old.large - 1);
    if (old.large > 0)
        (void)text_print(text, sizeof text, "data from before a clone uses disk space in '%s'%s" MENTION_CLEANUP,
                         path_brief(old.paths[0], 130).text, more);
    inspection_note(found, SOURCE_OLD_DATA, text);
}

/* Nothing rotates the default log. The file also remains when server_log_file names another one. */
static void inspection_tell_log(struct data_inspection *found, const struct pg_config *config)
{
    const struct path path = our_file_path(OUR_FILE_SERVER_LOG, config->data_directory);
    struct stat file;
    char text[TEXT_SIZE] = "";

    if (found->has_data && lstat(path.text, &file) == 0 && file.st_size > (off_t)LARGE_LOG_MB << 20)
        (void)text_print(
            text, sizeof text,
            "raftmgr-server.log in its data directory is larger than %d MB, and each rewind or clone from "
            "this node copies it. Truncate it, and set server_log_file to a file elsewhere that is rotated",
            LARGE_LOG_MB);
    inspection_note(found, SOURCE_LARGE_LOG, text);
}

static void inspection_tell_commands(struct data_inspection *found)
{
    struct archive_reader reader;
    struct err excess = { 0 };

    archive_reader_read(&reader, &found->config, "", "");
    (void)archive_reader_check(&reader, &excess);
    inspection_tell(found, SOURCE_LONG_COMMAND, "a restore, and raftmgr's checks of the archive, may fail",
                    excess.text);
}

static void inspection_tell_counts(struct data_inspection *found, const struct own_files *files)
{
    char entries[TEXT_SIZE] = "";
    char volumes[TEXT_SIZE] = "";

    if (files->incomplete)
        (void)text_print(entries, sizeof entries,
                         "its data directory has more than %d entries that are not PostgreSQL's. Further ones are not "
                         "checked, and may make a rewind or clone from this node fail: move them out",
                         OWN_ENTRIES_MAX);
    inspection_note(found, SOURCE_MANY_ENTRIES, entries);
    if (found->has_data && volume_stamps_count(found->config.data_directory) > VOLUMES_MAX)
        (void)text_print(volumes, sizeof volumes,
                         "has more than %d tablespaces, counting a separate WAL directory. Further ones are only "
                         "checked for their presence, so an outdated copy of one would not be noticed",
                         VOLUMES_MAX);
    inspection_note(found, SOURCE_MANY_VOLUMES, volumes);
}

/* An upgrade or restore that is at work keeps its candidate there too, but not for long. */
static void inspection_tell_old_inside(struct data_inspection *found)
{
    struct err obstacle = { 0 };

    if (!found->changes)
        (void)clone_paths_check_rewind(found->config.data_directory, &obstacle);
    inspection_tell(found, SOURCE_OLD_INSIDE, "pg_rewind could not repair it after a failover", obstacle.text);
}

void data_inspection_run(void *job)
{
    struct data_inspection *found = job;
    struct pg_config *config = &found->config;
    struct own_files files = { 0 };
    struct control control;
    struct err wal = { 0 };
    struct err start = { 0 };
    struct err environment = { 0 };

    data_directory_follow_links(config->data_directory);
    if (found->has_data) {
        found->has_wal = data_directory_check_wal(config->data_directory, &wal) == 0;
        (void)data_directory_check_start(config->data_directory, &start);
        own_files_find_hindrances(config, OWN_ENTRIES_MAX, &files);
    }
    inspection_tell_old_data(found, config);
    inspection_tell_old_inside(found);
    inspection_tell_log(found, config);
    inspection_tell_commands(found);
    inspection_tell_counts(found, &files);
    (void)environment_check_file(settings_file_environment_path(config).text, &environment);
    inspection_tell(found, SOURCE_WAL_FOLDER, "PostgreSQL cannot run", wal.text);
    inspection_tell(found, SOURCE_START, "the next start of PostgreSQL would fail", start.text);
    inspection_tell(found, SOURCE_REWIND, "pg_rewind could not repair it after a failover", files.obstacle);
    if (files.unreadable[0])
        inspection_tell(found, SOURCE_UNREADABLE, "no node could be rewound or cloned from it", files.unreadable);
    else
        inspection_tell(found, SOURCE_UNREADABLE, "no node could be cloned from it", files.too_long);
    inspection_tell(found, SOURCE_NO_BACKUP, "a base backup of it would fail", files.no_backup);
    inspection_tell(found, SOURCE_CONTROL, "a failover, a rewind or a restore may fail",
                    control_read(config->data_directory, &control, NULL) == 0 && !control.is_whole ? CONTROL_UNKNOWN
                                                                                                   : "");
    inspection_tell_timeline(found, config);
    inspection_tell_history(found, config);
    inspection_tell(found, SOURCE_ENVIRONMENT, "PostgreSQL would start without some variables", environment.text);
}

void data_inspection_run_old(void *job)
{
    struct old_inspection *found = job;
    struct old_data old;
    struct err obstacle = { 0 };

    data_directory_follow_links(found->config.data_directory);
    old_data_find(&found->config, false, &old);
    if (old_data_check_removable(&old, &obstacle) < 0)
        (void)text_print(found->text, sizeof found->text, "its old data cannot be removed: %s", obstacle.text);
}
