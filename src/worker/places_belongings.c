/*
 * places_belongings.c - what lies in the data directory and is no part of the data. See layout.h.
 *
 * It may be large, so it is moved and not copied. What cannot move stays in the old directory, also after FINISH.
 */
#include <errno.h>
#include <sys/stat.h>

#include "base/tree.h"
#include "pg/files/clone_paths.h"
#include "pg/files/own_files.h"
#include "worker/kept.h"

static int belongings_move(const struct place *data, const char *name, struct err *err)
{
    const struct path from = path_of("%s/%s", data->present.text, name);
    const struct path to = path_of("%s/%s", data->candidate.text, name);

    if (!file_exists(from.text))
        return 0;
    int failed = tree_remove(to.text, 0, err);
    if (!failed)
        failed = file_make_parents(to.text, 0700 | FILE_SYNC, err);
    if (failed)
        return failed;
    /* What another user owns may not move, but FINISH leaves that too. */
    failed = file_rename(from.text, to.text, FILE_SYNC, err);
    return failed && (errno == EACCES || errno == EPERM) ? 0 : failed;
}

static bool belongings_is_data(const struct layout *layout, const struct folder *entry)
{
    if (kept_is_of_server(entry->name))
        return true;
    for (uint64_t i = PLACE_WAL; i < layout->count; i++)
        if (path_is_within(layout->places[i].present.text, entry->path.text))
            return true;
    return clone_paths_is_foreign(entry->name) ||
           path_is_within(layout_follow(path_of("%s/pg_wal", layout->places[PLACE_DATA].present.text).text).text,
                          entry->path.text);
}

/* A backup has an older copy of an archive in the data directory. */
static bool belongings_is_archive(const char *command, const struct folder *entry)
{
    const struct path relative = text_of(" %s/", entry->name);

    return entry->type == DT_DIR &&
           (strstr(command, path_of("%s/", entry->path.text).text) || strstr(command, relative.text) ||
            strstr(command, text_of(" ./%s/", entry->name).text));
}

/* The candidate has the files that the configuration names, but not those beside them. A backup's folder is left alone.
 */
/* NOLINTNEXTLINE(misc-no-recursion): the length of a path bounds the depth */
static int belongings_add(const struct layout *layout, const char *name, struct err *err)
{
    const struct place *data = &layout->places[PLACE_DATA];
    const struct path from = path_of("%s/%s", data->present.text, name);
    struct stat found;
    AUTO(folder) folder = { 0 };
    int failed = 0;

    if (lstat(path_of("%s/%s", data->candidate.text, name).text, &found) < 0)
        return belongings_move(data, name, err);
    if (layout->kind == CHANGE_UPGRADE && S_ISDIR(found.st_mode) && lstat(from.text, &found) == 0 &&
        S_ISDIR(found.st_mode))
        (void)folder_open(&folder, from.text, NULL);
    while (!failed && folder_next(&folder))
        failed = belongings_add(layout, path_of("%s/%s", name, folder.name).text, err);
    return failed;
}

int places_move_belongings(const struct work *work, const struct layout *layout, struct err *err)
{
    static struct own_files files;
    const struct place *data = &layout->places[PLACE_DATA];
    const struct path command = work_setting(&work->config, "archive_command");
    int failed = 0;

    /* What is in the place of the data without being data, such as the remains of a clone, is nobody's. */
    if (!file_exists(path_of("%s/PG_VERSION", data->present.text).text))
        return 0;
    own_files_find(&work->config, &files);
    for (const struct own_file *file = files.list; file < files.list + files.count && !failed; file++)
        failed = file->kind == OWN_LOG ? belongings_move(data, file->name, err) : 0;
    for (AUTO(folder) folder = folder_of(data->present.text); !failed && folder_next(&folder);)
        if (!belongings_is_data(layout, &folder))
            failed = belongings_is_archive(command.text, &folder) ? belongings_move(data, folder.name, err)
                                                                  : belongings_add(layout, folder.name, err);
    return failed;
}
