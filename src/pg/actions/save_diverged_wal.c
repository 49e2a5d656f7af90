/*
 * save_diverged_wal.c - saves the WAL that a rewind is about to remove, for inspection. See rewind.h.
 *
 * Files that an earlier attempt has saved are written again: a partly copied segment looks newer than its source.
 */
#include <dirent.h>
#include <errno.h>
#include <sys/statvfs.h>

#include "base/file.h"
#include "pg/actions/file_list.h"
#include "pg/actions/rewind.h"

#define SAVED_PATH_SIZE (FILE_PATH_SIZE + 32)

static void save_diverged_wal_path(const struct action *action, char *path)
{
    (void)snprintf(path, SAVED_PATH_SIZE, "%s/diverged/%" PRIu64, action->config->state_directory,
                   action->what.token.no);
}

static int save_diverged_wal_make_directory(const struct action *action, const char *path, struct err *err)
{
    char parent[FILE_PATH_SIZE];

    (void)snprintf(parent, sizeof parent, "%s/diverged", action->config->state_directory);
    int failed = file_make_directory(parent, 0700, err);
    return failed ? failed : file_make_directory(path, 0700, err);
}

/*
 * True for history files and for segments at or after the fork. Where little is written, many older timelines have
 * ended in the segment of the fork. Their copies of it are left out.
 */
static bool save_diverged_wal_wants(const char *name, const char *first, struct timeline oldest)
{
    struct timeline timeline;
    uint64_t high;
    uint64_t low;
    size_t length = strlen(name);

    if (length > 8 && strcmp(name + length - 8, ".history") == 0)
        return true;
    return wal_name_parse(name, &timeline, &high, &low) && timeline.no >= oldest.no && strcmp(name + 8, first + 8) >= 0;
}

static bool save_diverged_wal_has(const char *saved, const char *name)
{
    char path[SAVED_PATH_SIZE + NAME_MAX + 1];

    (void)snprintf(path, sizeof path, "%s/%s", saved, name);
    return file_exists(path);
}

/* *ret_bytes: the room that they need, beside what an earlier attempt has saved. */
static int save_diverged_wal_list(struct action *action, const char *saved, struct file_list *files,
                                  uint64_t *ret_bytes, struct err *err)
{
    const struct rewind *rewind = action->state;
    char wal[FILE_PATH_SIZE];
    char first[WAL_NAME_SIZE];
    uint64_t segment_bytes;
    struct dirent *entry;

    int failed = wal_segment_bytes(action->config->data_directory, &segment_bytes, err);
    if (failed)
        return failed;
    wal_name((struct timeline){ 0 }, rewind->fork_at, segment_bytes, first);
    (void)snprintf(wal, sizeof wal, "%s/pg_wal", action->config->data_directory);
    DIR *directory = opendir(wal);
    if (!directory)
        return err_set_errno(err, errno, "could not open directory '%s'", wal);
    while ((entry = readdir(directory)) != NULL && files->count < FILE_LIST_MAX) {
        if (!save_diverged_wal_wants(entry->d_name, first, rewind->shared_timeline) ||
            !wal_is_written(action->config->data_directory, entry->d_name, segment_bytes))
            continue;
        file_list_add(files, wal, entry->d_name);
        bool is_segment = strlen(entry->d_name) == WAL_NAME_SIZE - 1; /* history files are small */
        if (is_segment && !save_diverged_wal_has(saved, entry->d_name))
            *ret_bytes += segment_bytes;
    }
    (void)closedir(directory);
    return 0;
}

static int save_diverged_wal_check_room(const char *directory, uint64_t bytes, struct err *err)
{
    struct statvfs room;

    if (statvfs(directory, &room) < 0)
        return err_set_errno(err, errno, "could not look at directory '%s'", directory);
    if ((uint64_t)room.f_bavail * room.f_frsize >= bytes + REWIND_SPARE_BYTES)
        return 0;
    return err_set(err, ERR_NO_SPACE, "%" PRIu64 " MB are needed in '%s' to save the diverged WAL",
                   (bytes + REWIND_SPARE_BYTES) >> 20, directory);
}

static int save_diverged_wal_copied(struct action *action, const struct child_end *end, struct err *err)
{
    char directory[SAVED_PATH_SIZE];

    save_diverged_wal_path(action, directory);
    int failed = file_list_check(end, err);
    return failed ? failed : file_list_sync(action, directory);
}

int save_diverged_wal(struct action *action, struct err *err)
{
    static const char *const copy[] = { "cp", "--reflink=auto", "--preserve=timestamps", "--no-dereference", NULL };
    char directory[SAVED_PATH_SIZE];
    struct file_list files = { 0 };
    uint64_t bytes = 0;

    save_diverged_wal_path(action, directory);
    int failed = save_diverged_wal_make_directory(action, directory, err);
    if (!failed)
        failed = save_diverged_wal_list(action, directory, &files, &bytes, err);
    if (!failed)
        failed = save_diverged_wal_check_room(directory, bytes, err);
    if (!failed && files.count > 0)
        return file_list_run(action, &files, copy, directory, save_diverged_wal_copied);
    file_list_release(&files);
    return failed;
}
