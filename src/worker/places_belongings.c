/*
 * places_belongings.c - what lies in the data directory and is no part of the data. See layout.h.
 *
 * It may be large, so it is moved and not copied. Otherwise FINISH would delete it with the old data.
 */
#include <errno.h>

#include "base/file.h"
#include "pg/files/clone_paths.h"
#include "pg/files/file_tree.h"
#include "pg/files/named_paths.h"
#include "pg/files/own_files.h"
#include "worker/layout.h"

static int belongings_move(const struct place *data, const char *name, struct err *err)
{
    const struct path from = path_of("%s/%s", data->present.text, name);
    const struct path to = path_of("%s/%s", data->candidate.text, name);

    if (!file_exists(from.text))
        return 0;
    int failed = file_tree_remove(to.text, err);
    if (!failed)
        failed = file_make_parents(to.text, 0700, err);
    /* What another user owns may not move, but FINISH leaves that too. */
    if (failed || rename(from.text, to.text) < 0)
        return failed || errno == EACCES || errno == EPERM
                   ? failed
                   : err_set_errno(err, errno, "could not move '%s'", from.text);
    return file_sync_parent(to.text, err);
}

static bool belongings_is_data(const struct layout *layout, const struct folder *entry)
{
    static const char *const beginnings[] = { "pg_",          "postmaster.",     "postgresql.",
                                              "backup_label", "backup_manifest", "tablespace_map",
                                              "raftmgr",      "current_logfiles" };
    static const char *const names[] = {
        "PG_VERSION", "base", "global", "promote", "standby.signal", "recovery.signal"
    };

    for (size_t i = 0; i < ARRAY_LEN(beginnings); i++)
        if (strncmp(entry->name, beginnings[i], strlen(beginnings[i])) == 0)
            return true;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(entry->name, names[i]) == 0)
            return true;
    for (uint64_t i = PLACE_WAL; i < layout->count; i++)
        if (path_is_within(layout->places[i].present.text, entry->path.text))
            return true;
    return clone_paths_is_foreign(entry->name) ||
           path_is_within(layout_follow(path_of("%s/pg_wal", layout->places[PLACE_DATA].present.text).text).text,
                          entry->path.text);
}

static void belongings_note_command(void *ctx, const char *file, const char *name, const char *value)
{
    (void)file;
    if (strcmp(name, "archive_command") == 0)
        *(struct path *)ctx = path_of("%s", value);
}

/* A backup has an older copy of an archive in the data directory. */
static bool belongings_is_archive(const char *command, const struct folder *entry)
{
    const struct path relative = path_of(" %s/", entry->name);

    return entry->type == DT_DIR &&
           (strstr(command, path_of("%s/", entry->path.text).text) || strstr(command, relative.text) ||
            strstr(command, path_of(" ./%s/", entry->name).text));
}

int places_move_belongings(const struct work *work, const struct layout *layout, struct err *err)
{
    static struct own_files files;
    const struct place *data = &layout->places[PLACE_DATA];
    struct path command = { "" };
    AUTO(folder) folder = { 0 };
    int failed = 0;

    /* What is in the place of the data without being data, such as the remains of a clone, is nobody's. */
    if (!file_exists(path_of("%s/PG_VERSION", data->present.text).text))
        return 0;
    own_files_find(&work->config, &files);
    for (const struct own_file *file = files.list; file < files.list + files.count && !failed; file++)
        failed = file->kind == OWN_LOG ? belongings_move(data, file->name, err) : 0;
    named_paths_each_setting(&work->config, belongings_note_command, &command);
    for ((void)folder_open(&folder, data->present.text, NULL); !failed && folder_next(&folder);)
        if (!belongings_is_data(layout, &folder) &&
            (belongings_is_archive(command.text, &folder) ||
             !file_exists(path_of("%s/%s", data->candidate.text, folder.name).text)))
            failed = belongings_move(data, folder.name, err);
    return failed;
}
