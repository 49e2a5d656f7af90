/* archive_notes.c - see archive_notes.h. */
#include "pg/files/archive_notes.h"

#include <errno.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/files/data_directory.h"

#define FOLDER "pg_wal/archive_status"

static const char *const endings[NOTE_KINDS] = {
    [NOTE_READY] = ".ready",
    [NOTE_DONE] = ".done",
    [NOTE_QUEUED] = ".raftmgr-queued",
    [NOTE_ASIDE] = ".raftmgr-aside",
    [NOTE_DOUBTED] = ".raftmgr-doubted",
};

static struct path archive_notes_path(const char *data_directory, const char *name, enum archive_note note)
{
    return path_of("%s/" FOLDER "/%s%s", data_directory, name, endings[note]);
}

void archive_notes_look(const char *data_directory, struct wal_file *file)
{
    /* The archiver turns the first of these into the second, so one of the two is found. */
    for (enum archive_note note = NOTE_READY; note < NOTE_KINDS; note++)
        file->notes[note] = file_exists(archive_notes_path(data_directory, file->name, note).text);
}

int archive_notes_change(const char *data_directory, const char *name, enum archive_note from, enum archive_note to,
                         struct err *err)
{
    const struct path path = archive_notes_path(data_directory, name, from == NOTE_NONE ? to : from);

    assert(from != to);
    if (from == NOTE_NONE)
        return data_directory_touch(data_directory, path.text, err);
    if (to != NOTE_NONE)
        return file_rename(path.text, archive_notes_path(data_directory, name, to).text, 0, err);
    return file_exists(path.text) ? file_drop(path.text, err)
                                  : err_set_errno(err, errno, "could not find '%s'", path.text);
}

int archive_notes_sync(const char *data_directory, struct err *err)
{
    return file_sync_dir(path_of("%s/" FOLDER, data_directory).text, err);
}

bool archive_notes_each(const char *data_directory, wal_visit_fn visit, void *ctx)
{
    AUTO(folder) notes = { 0 };

    if (folder_open(&notes, path_of("%s/" FOLDER, data_directory).text, NULL) < 0)
        return false;
    while (folder_next(&notes)) {
        const char *ending = strrchr(notes.name, '.');
        char name[NAME_SIZE];
        if (!ending || ending - notes.name >= NAME_SIZE)
            continue;
        (void)snprintf(name, sizeof name, "%.*s", (int)(ending - notes.name), notes.name);
        for (enum archive_note note = NOTE_READY; note < NOTE_KINDS; note++)
            if (note != NOTE_DONE && strcmp(ending, endings[note]) == 0)
                visit(ctx, name, note);
    }
    return true;
}
