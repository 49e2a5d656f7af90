/*
 * preserve_wal.c - keeps the WAL from which a rewound server starts. See rewind.h.
 *
 * The server starts at the redo position of the last common checkpoint, before the fork. pg_rewind makes pg_wal equal
 * to the source's, and removes segments that the source no longer has. From PostgreSQL 14 on it keeps those from the
 * checkpoint's own record on. The redo position may be in an earlier segment. Without it the server would wait for that
 * WAL for ever. So these segments get a second name in the state directory, or are copied there if it is on another
 * file system. After the rewind, the missing segments are put back.
 */
#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/actions/file_list.h"
#include "pg/actions/rewind.h"

static void preserve_wal_directory(const struct pg_config *config, char *path)
{
    (void)snprintf(path, FILE_PATH_SIZE, "%s/rewind-wal", config->state_directory);
}

static void preserve_wal_source(const struct pg_config *config, char *path)
{
    (void)snprintf(path, FILE_PATH_SIZE, "%s/pg_wal", config->data_directory);
}

/* -1: there is no such file. */
static off_t preserve_wal_size(const char *path)
{
    struct stat file;

    return stat(path, &file) == 0 ? file.st_size : -1;
}

/* Adds the segments in a directory that end at or before a position. */
static int preserve_wal_list_before(struct file_list *files, const char *directory, struct lsn before,
                                    uint64_t segment_bytes, struct err *err)
{
    char last[WAL_NAME_SIZE];
    struct timeline timeline;
    uint64_t high;
    uint64_t low;
    struct dirent *entry;
    DIR *listing = opendir(directory);

    if (!listing)
        return err_set_errno(err, errno, "could not open directory '%s'", directory);
    wal_name((struct timeline){ 0 }, before, segment_bytes, last);
    while ((entry = readdir(listing)) != NULL && files->count < FILE_LIST_MAX) {
        if (wal_name_parse(entry->d_name, &timeline, &high, &low) && strcmp(entry->d_name + 8, last + 8) < 0)
            file_list_add(files, directory, entry->d_name);
    }
    (void)closedir(listing);
    return 0;
}

/* Gives `to` the segments of `from` that it lacks or has in part, by a second name. Adds those that have to be copied.
 * False: none was missing. */
static bool preserve_wal_link_missing(struct file_list *files, const char *from, const char *to)
{
    bool missing = false;
    AUTO(folder) saved = { 0 };

    for ((void)folder_open(&saved, from, NULL); folder_next(&saved);) {
        const struct path place = path_of("%s/%s", to, saved.name);
        if (saved.name[0] == '.' || preserve_wal_size(place.text) >= preserve_wal_size(saved.path.text))
            continue;
        missing = true;
        if (link(saved.path.text, place.text) < 0)
            file_list_add(files, from, saved.name);
    }
    return missing;
}

void preserve_wal_remove(const struct pg_config *config)
{
    char path[FILE_PATH_SIZE];
    struct dirent *entry;

    preserve_wal_directory(config, path);
    DIR *listing = opendir(path);
    if (!listing)
        return;
    while ((entry = readdir(listing)) != NULL) {
        if (entry->d_name[0] != '.')
            (void)unlinkat(dirfd(listing), entry->d_name, 0);
    }
    (void)closedir(listing);
    (void)rmdir(path);
}

static int preserve_wal_copied(struct action *action, const struct child_end *end, struct err *err)
{
    (void)action;
    return file_list_check(end, err);
}

/* cp --link makes second names; --reflink=auto makes copies, on any file system. */
static int preserve_wal_copy(struct action *action, const char *option, program_fn fn, struct err *err)
{
    const struct rewind *rewind = action->state;
    const char *const copy[] = { "cp", option, "--preserve=mode", NULL };
    struct file_list files = { 0 };
    char to[FILE_PATH_SIZE];
    char from[FILE_PATH_SIZE];
    uint64_t segment_bytes = 1;

    preserve_wal_remove(action->config);
    preserve_wal_directory(action->config, to);
    preserve_wal_source(action->config, from);
    int failed = wal_segment_bytes(action->config->data_directory, &segment_bytes, err);
    if (!failed)
        failed = preserve_wal_list_before(&files, from, rewind->fork_at, segment_bytes, err);
    /* The Raft log is on this file system too. So the rewind is rather tried without these segments. */
    if (!failed && fn == preserve_wal_copied &&
        !rewind_has_room(action->config->state_directory, files.count * segment_bytes))
        file_list_release(&files);
    if (!failed && files.count > 0 && mkdir(to, 0700) < 0)
        failed = err_set_errno(err, errno, "could not make directory '%s'", to);
    if (!failed && files.count > 0)
        return file_list_run(action, &files, copy, to, fn);
    file_list_release(&files);
    return failed;
}

static int preserve_wal_linked(struct action *action, const struct child_end *end, struct err *err)
{
    return end->problem[0] ? preserve_wal_copy(action, "--reflink=auto", preserve_wal_copied, err) : 0;
}

int preserve_wal_save(struct action *action, struct err *err)
{
    return preserve_wal_copy(action, "--link", preserve_wal_linked, err);
}

static int preserve_wal_synced(struct action *action, const struct child_end *end, struct err *err)
{
    int failed = file_list_check(end, err);

    if (!failed)
        preserve_wal_remove(action->config);
    return failed;
}

/* The saved segments go only when pg_wal has them on disk: the two may be on different file systems. */
static int preserve_wal_sync(struct action *action)
{
    char wal[FILE_PATH_SIZE];
    const char *const argv[] = { "sync", "--file-system", wal, NULL };

    preserve_wal_source(action->config, wal);
    return action_run(action, argv, NULL, preserve_wal_synced);
}

static int preserve_wal_copied_back(struct action *action, const struct child_end *end, struct err *err)
{
    int failed = file_list_check(end, err);
    return failed ? failed : preserve_wal_sync(action);
}

int preserve_wal_restore(struct action *action, struct err *err)
{
    static const char *const copy[] = { "cp", "--reflink=auto", "--preserve=mode,timestamps", NULL };
    struct file_list files = { 0 };
    char from[FILE_PATH_SIZE];
    char to[FILE_PATH_SIZE];

    (void)err;
    preserve_wal_directory(action->config, from);
    preserve_wal_source(action->config, to);
    bool missing = preserve_wal_link_missing(&files, from, to);
    if (files.count > 0)
        return file_list_run(action, &files, copy, to, preserve_wal_copied_back);
    if (missing)
        return preserve_wal_sync(action);
    preserve_wal_remove(action->config);
    return 0;
}
