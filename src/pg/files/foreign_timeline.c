/* foreign_timeline.c - see foreign_timeline.h. */
#include "pg/files/foreign_timeline.h"

#include <glob.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "core/wal/wal_files.h"
#include "pg/files/archive_notes.h"
#include "pg/files/wal.h"

#define SEGMENT_REST "????????????????"

static struct path foreign_timeline_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_FOREIGN_TIMELINE, config->runtime_directory, config->node_id);
}

static bool foreign_timeline_has_wal(const struct pg_config *config, struct timeline timeline)
{
    glob_t found = { 0 };

    bool none = glob(path_of("%s/pg_wal/%08" PRIX32 SEGMENT_REST, config->data_directory, timeline.no).text,
                     GLOB_NOESCAPE, NULL, &found) == GLOB_NOMATCH;
    globfree(&found);
    return !none;
}

/* A start keeps only the history file that it wants to follow, so numbers may be missing before it. */
static struct timeline foreign_timeline_find(const struct pg_config *config, struct timeline after)
{
    for (struct timeline at = { after.no + 1 }; at.no <= after.no + HISTORY_MAX; at.no++)
        if (history_exists(config->data_directory, at))
            return at;
    return (struct timeline){ 0 };
}

static bool foreign_timeline_lacks(const struct pg_config *config, struct timeline timeline, struct timeline own)
{
    struct history history;

    if (timeline.no <= own.no || history_read(config->data_directory, timeline, &history, NULL) < 0)
        return false;
    for (uint32_t i = 0; i < history.count; i++)
        if (history.rows[i].timeline.no == own.no)
            return false;
    return history.count < HISTORY_MAX; /* a longer one may have been read in part */
}

struct timeline foreign_timeline_unrelated(const struct pg_config *config, struct timeline least, int64_t since_us)
{
    struct control control;
    struct stat file;

    if (control_read(config->data_directory, &control, NULL) < 0)
        return (struct timeline){ 0 };
    for (struct timeline at = least; at.no != 0; at = foreign_timeline_find(config, at))
        if (stat(history_path(config->data_directory, at).text, &file) == 0 &&
            file.st_ctim.tv_sec >= since_us / 1000000 && foreign_timeline_lacks(config, at, control.timeline))
            return at;
    return (struct timeline){ 0 };
}

bool foreign_timeline_leave(const struct pg_config *config, struct timeline primary, struct token token)
{
    struct timeline first = foreign_timeline_find(config, primary);
    struct control control;
    char text[NAME_SIZE];

    if (primary.no == 0 || first.no == 0 || control_read(config->data_directory, &control, NULL) < 0 ||
        control.timeline.no > primary.no || control.minimum_timeline.no > primary.no)
        return false;
    for (struct timeline at = first; at.no != 0; at = foreign_timeline_find(config, at))
        if (foreign_timeline_has_wal(config, at))
            return false;
    for (struct timeline at = first; at.no != 0; at = foreign_timeline_find(config, at)) {
        (void)text_print(text, sizeof text, "%08" PRIX32 ".history", at.no);
        (void)file_drop(path_of("%s/pg_wal/%s", config->data_directory, text).text, NULL);
        (void)archive_notes_change(config->data_directory, text, NOTE_DONE, NOTE_NONE, NULL);
    }
    (void)text_print(text, sizeof text, "token %" PRIx64 "\ntimeline %" PRIx32 "\n", token.no, first.no);
    return state_file_write(foreign_timeline_path(config).text, text, NULL, NULL) == 0;
}

struct timeline foreign_timeline_noted(const struct pg_config *config, struct token token)
{
    uint64_t noted = 0;
    uint64_t timeline = 0;
    AUTO(buf) text = { 0 };

    if (state_file_read(foreign_timeline_path(config).text, &text, NULL) < 0 ||
        !state_file_number(&text, "token", &noted) || noted != token.no ||
        !state_file_number(&text, "timeline", &timeline))
        return (struct timeline){ 0 };
    return (struct timeline){ (uint32_t)timeline };
}

void foreign_timeline_forget(const struct pg_config *config)
{
    (void)file_drop(foreign_timeline_path(config).text, NULL);
}

int foreign_timeline_drop_unused(const struct pg_config *config, struct err *err)
{
    const struct path wal = path_of("%s/pg_wal", config->data_directory);
    struct control control;
    int failed = control_read_whole(config->data_directory, &control, err);

    if (failed)
        return failed;
    uint32_t own =
        control.timeline.no > control.minimum_timeline.no ? control.timeline.no : control.minimum_timeline.no;
    for (AUTO(folder) files = folder_of(wal.text); folder_next(&files);)
        if (wal_file_is_segment(files.name) && wal_file_timeline(files.name).no > own &&
            wal_is_written(config->data_directory, files.name, control.segment_bytes))
            own = wal_file_timeline(files.name).no;
    for (AUTO(folder) files = folder_of(wal.text); !failed && folder_next(&files);) {
        if (!wal_file_is_history(files.name) || wal_file_timeline(files.name).no <= own)
            continue;
        (void)archive_notes_change(config->data_directory, files.name, NOTE_DONE, NOTE_NONE, NULL);
        failed = file_remove(files.path.text, err);
    }
    return failed;
}

int foreign_timeline_drop_undone(const struct pg_config *config, struct err *err)
{
    AUTO(folder) files = folder_of(path_of("%s/pg_wal", config->data_directory).text);
    struct control control;
    int failed = control_read_whole(config->data_directory, &control, err);

    while (!failed && control.minimum_timeline.no != 0 && folder_next(&files))
        if (wal_file_timeline(files.name).no > control.minimum_timeline.no)
            failed = file_remove(files.path.text, err);
    return failed;
}
