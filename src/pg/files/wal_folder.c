/* wal_folder.c - see wal_folder.h. */
#include "pg/files/wal_folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/files/archive_notes.h"
#include "pg/files/config.h"
#include "pg/files/file_tree.h"

#define WAL_PATH_SIZE (PATH_SIZE + 320)
#define SLOT_RESTART_OFFSET 96 /* of restart_lsn in pg_replslot/NAME/state, in all versions */

static DIR *wal_folder_open(const char *data_directory, const char *folder)
{
    char path[WAL_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", data_directory, folder);
    return opendir(path);
}

void wal_folder_name(const struct pg_status *pg, struct lsn at, char *ret_name)
{
    uint64_t segment_bytes = pg->wal.room.segment_bytes;
    struct lsn end = { at.at + segment_bytes };

    wal_name(history_timeline_at(&pg->history, pg->timeline, end), at, segment_bytes, ret_name);
}

bool wal_folder_position(const char *name, uint64_t segment_bytes, struct lsn *ret_at)
{
    char segment[WAL_NAME_SIZE];
    struct timeline timeline;
    uint64_t high;
    uint64_t low;

    (void)snprintf(segment, sizeof segment, "%.*s", WAL_NAME_SIZE - 1, name);
    if (!wal_name_parse(segment, &timeline, &high, &low))
        return false;
    ret_at->at = (high << 32) + low * segment_bytes;
    return true;
}

int64_t wal_folder_size(const char *data_directory, const char *name)
{
    char path[WAL_PATH_SIZE];
    struct stat file;

    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", data_directory, name);
    return stat(path, &file) == 0 ? file.st_size : -1;
}

static void wal_folder_restore_partial(const char *data_directory, const char *name)
{
    char whole[WAL_PATH_SIZE];
    char partial[WAL_PATH_SIZE];
    char copy[WAL_PATH_SIZE];

    (void)snprintf(whole, sizeof whole, "%s/pg_wal/%s", data_directory, name);
    (void)snprintf(partial, sizeof partial, "%s/pg_wal/%s.partial", data_directory, name);
    (void)snprintf(copy, sizeof copy, "%s/pg_wal/raftmgr-segment.tmp", data_directory);
    if (file_exists(whole) || !file_exists(partial))
        return;
    /* No link: PostgreSQL reuses old segments for new WAL. Without the note, a checkpoint would have it archived. */
    (void)unlink(copy);
    if (file_tree_copy(partial, copy, NULL) < 0 || archive_notes_owe(data_directory, name, NOTE_DONE, NULL) < 0 ||
        archive_notes_sync(data_directory, NULL) < 0 || rename(copy, whole) < 0)
        (void)unlink(copy);
}

void wal_folder_restore_passed(const char *data_directory, const struct pg_status *pg)
{
    uint64_t segment_bytes = pg->wal.room.segment_bytes;
    const struct history_row *rows = pg->history.rows;
    char name[WAL_NAME_SIZE];

    for (uint32_t i = 1; i < pg->history.count && segment_bytes != 0; i++) {
        if (rows[i - 1].end.at / segment_bytes != rows[i].end.at / segment_bytes)
            continue;
        wal_name(rows[i].timeline, rows[i].end, segment_bytes, name);
        wal_folder_restore_partial(data_directory, name);
    }
}

static void wal_folder_count(const char *name, const struct pg_status *pg, struct lsn from, struct wal_folder *folder)
{
    struct wal_room *room = &folder->room;
    char own[WAL_NAME_SIZE];
    struct lsn at;

    if (!wal_folder_position(name, room->segment_bytes, &at))
        return;
    if (name[WAL_NAME_SIZE - 1]) {
        if (strcmp(strrchr(name, '.') ? strrchr(name, '.') : "", ".backup") == 0)
            folder->backup = lsn_max(folder->backup, at);
        return;
    }
    room->wal_bytes += room->segment_bytes;
    if (room->oldest.at == 0 || at.at < room->oldest.at)
        room->oldest = at;
    if (from.at == 0 || at.at < from.at || at.at + room->segment_bytes > pg->end.at)
        return;
    wal_folder_name(pg, at, own);
    folder->found += strcmp(own, name) == 0;
}

bool wal_folder_look(const char *data_directory, const struct pg_status *pg, struct lsn from, struct wal_folder *ret)
{
    struct control control;
    struct statvfs disk;

    *ret = (struct wal_folder){ .room.segment_bytes = pg->wal.room.segment_bytes };
    if (ret->room.segment_bytes == 0 || control_read(data_directory, &control, NULL) < 0)
        return false;
    DIR *directory = wal_folder_open(data_directory, "pg_wal");
    if (!directory)
        return false;
    ret->room.redo = control.redo;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        wal_folder_count(entry->d_name, pg, from, ret);
    if (fstatvfs(dirfd(directory), &disk) == 0) {
        ret->room.total_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
        ret->room.free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    }
    (void)closedir(directory);
    return true;
}

/* Lowers the position to the oldest that a slot of another program holds; to 0 if that cannot be read. */
static struct lsn wal_folder_spare_slots(const char *data_directory, struct lsn before)
{
    DIR *directory = wal_folder_open(data_directory, "pg_replslot");

    if (!directory)
        return (struct lsn){ 0 };
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        char path[WAL_PATH_SIZE];
        char state[SLOT_RESTART_OFFSET + sizeof(uint64_t) + 1];
        uint64_t from = 0;
        if (strchr(entry->d_name, '.') || slot_kind_of(entry->d_name) != SLOT_PHYSICAL)
            continue;
        (void)snprintf(path, sizeof path, "%s/state", entry->d_name);
        if (file_read_start(dirfd(directory), path, state, sizeof state) == (ssize_t)sizeof state - 1)
            memcpy(&from, state + SLOT_RESTART_OFFSET, sizeof from);
        else
            before.at = 0;
        if (from != 0 && from < before.at)
            before.at = from;
    }
    (void)closedir(directory);
    return before;
}

void wal_folder_remove_before(const char *data_directory, uint64_t segment_bytes, struct lsn before)
{
    struct lsn limit = wal_folder_spare_slots(data_directory, before);
    DIR *directory = wal_folder_open(data_directory, "pg_wal");

    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        const char *name = entry->d_name;
        struct lsn at;
        if (strlen(name) == WAL_NAME_SIZE - 1 && wal_folder_position(name, segment_bytes, &at) &&
            at.at + segment_bytes <= limit.at && !archive_notes_is_pending(data_directory, name) &&
            unlinkat(dirfd(directory), name, 0) == 0)
            archive_notes_remove(data_directory, name, NOTE_DONE);
    }
    (void)closedir(directory);
}
