/* archive_notes.c - see archive_notes.h. */
#include "pg/files/archive_notes.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/files/data_directory.h"

#define FOLDER "pg_wal/archive_status"
#define NOTE_PATH_SIZE (PATH_SIZE + 320)

static const char *const endings[NOTE_KINDS] = {
    [NOTE_READY] = ".ready",
    [NOTE_DONE] = ".done",
    [NOTE_QUEUED] = ".raftmgr-queued",
    [NOTE_ASIDE] = ".raftmgr-aside",
    [NOTE_DOUBTED] = ".raftmgr-doubted",
};

static const char *archive_notes_path(const char *data_directory, const char *name, enum archive_note note, char *path)
{
    (void)snprintf(path, NOTE_PATH_SIZE, "%s/" FOLDER "/%s%s", data_directory, name, endings[note]);
    return path;
}

void archive_notes_look(const char *data_directory, struct wal_file *file)
{
    char path[NOTE_PATH_SIZE];

    /* The archiver turns the first of these into the second, so one of the two is found. */
    for (enum archive_note note = NOTE_READY; note < NOTE_KINDS; note++)
        file->notes[note] = file_exists(archive_notes_path(data_directory, file->name, note, path));
}

int archive_notes_change(const char *data_directory, const char *name, enum archive_note from, enum archive_note to,
                         struct err *err)
{
    char old[NOTE_PATH_SIZE];
    char new[NOTE_PATH_SIZE];
    int result;

    assert(from != to);
    if (from == NOTE_NONE) {
        result = data_directory_open(data_directory, archive_notes_path(data_directory, name, to, new), 0);
        if (result >= 0)
            (void)close(result);
    } else if (to == NOTE_NONE) {
        result = unlink(archive_notes_path(data_directory, name, from, old));
    } else {
        result = rename(archive_notes_path(data_directory, name, from, old),
                        archive_notes_path(data_directory, name, to, new));
    }
    return result < 0 ? err_set_errno(err, errno, "could not change the note of %s in " FOLDER, name) : 0;
}

int archive_notes_sync(const char *data_directory, struct err *err)
{
    char path[NOTE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" FOLDER, data_directory);
    return file_sync_dir(path, err);
}

bool archive_notes_each(const char *data_directory, wal_visit_fn visit, void *ctx)
{
    char path[NOTE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" FOLDER, data_directory);
    DIR *directory = opendir(path);
    if (!directory)
        return false;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        const char *ending = strrchr(entry->d_name, '.');
        char name[NAME_SIZE];
        if (!ending || ending - entry->d_name >= NAME_SIZE)
            continue;
        (void)snprintf(name, sizeof name, "%.*s", (int)(ending - entry->d_name), entry->d_name);
        for (enum archive_note note = NOTE_READY; note < NOTE_KINDS; note++)
            if (note != NOTE_DONE && strcmp(ending, endings[note]) == 0)
                visit(ctx, name, note);
    }
    (void)closedir(directory);
    return true;
}
