/* wal_folder.c - see wal_folder.h. */
#include "pg/files/wal_folder.h"

#include <errno.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/file.h"
#include "base/path.h"
#include "core/wal/wal_limit.h"
#include "pg/files/config.h"
#include "pg/files/slot_file.h"

#define CENSUS_MAX 131072 /* older segments are taken to be there, from the oldest one on */

int64_t wal_folder_size(const char *data_directory, const char *name)
{
    return file_size(path_of("%s/pg_wal/%s", data_directory, name).text);
}

/* The oldest position that a slot of another program holds. The files show it without a server. */
static struct lsn wal_folder_find_foreign(const char *data_directory)
{
    struct lsn oldest = { UINT64_MAX };
    AUTO(folder) slots = { 0 };

    if (folder_open(&slots, path_of("%s/pg_replslot", data_directory).text, NULL) < 0)
        return (struct lsn){ 0 };
    while (folder_next(&slots)) {
        struct slot_file slot;
        if (strchr(slots.name, '.') || slot_kind_of(slots.name) != SLOT_PHYSICAL)
            continue;
        if (!slot_file_read(data_directory, slots.name, &slot))
            oldest.at = 0;
        else if (slot.restart.at != 0 && slot.restart.at < oldest.at)
            oldest = slot.restart;
    }
    return oldest;
}

struct census {
    const struct pg_status *pg;
    struct wal_room *room;
    uint8_t there[CENSUS_MAX / CHAR_BIT]; /* the complete segments of the server's history, from the newest one back */
};

static void wal_folder_count(void *ctx, const char *name, enum archive_note note)
{
    struct census *census = ctx;
    struct wal_room *room = census->room;
    struct lsn end = wal_segment_of(room, census->pg->end);
    struct lsn at = { 0 };

    (void)note;
    (void)wal_file_position(name, room->segment_bytes, &at);
    room->wal_bytes += room->segment_bytes;
    if (room->oldest.at == 0 || at.at < room->oldest.at)
        room->oldest = at;
    if (at.at >= end.at)
        return;
    uint64_t age = (end.at - at.at) / room->segment_bytes - 1;
    if (age < CENSUS_MAX && strcmp(wal_file_name_segment(census->pg, at).text, name) == 0)
        census->there[age / CHAR_BIT] |= (uint8_t)(1U << age % CHAR_BIT);
}

static struct lsn wal_folder_find_whole(const struct census *census)
{
    const struct wal_room *room = census->room;

    for (uint64_t age = 0; age < CENSUS_MAX; age++)
        if (!(census->there[age / CHAR_BIT] >> age % CHAR_BIT & 1))
            return (struct lsn){ wal_segment_of(room, census->pg->end).at - age * room->segment_bytes };
    return room->oldest;
}

bool wal_folder_each(const char *parent, const char *folder, wal_visit_fn visit, void *ctx)
{
    AUTO(folder) files = { 0 };

    if (folder_open(&files, path_of("%s/%s", parent, folder).text, NULL) < 0)
        return false;
    while (folder_next(&files))
        if (wal_file_is_segment(files.name))
            visit(ctx, files.name, NOTE_NONE);
    return true;
}

bool wal_folder_look(const char *data_directory, const struct pg_status *pg, struct wal_room *ret)
{
    struct census census = { .pg = pg, .room = ret };
    struct control control;
    struct statvfs disk;

    *ret = (struct wal_room){ .segment_bytes = pg->wal.room.segment_bytes };
    if (ret->segment_bytes == 0 || control_read(data_directory, &control, NULL) < 0 ||
        !wal_folder_each(data_directory, "pg_wal", wal_folder_count, &census))
        return false;
    ret->redo = control.redo;
    ret->whole_from = wal_folder_find_whole(&census);
    if (statvfs(path_of("%s/pg_wal", data_directory).text, &disk) == 0) {
        ret->total_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
        ret->free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    }
    if (wal_limit_is_stuck(ret))
        ret->foreign_from = wal_folder_find_foreign(data_directory);
    return true;
}

/* No link: PostgreSQL reuses old segments for new WAL. */
int wal_folder_copy(const char *from, const char *folder, const char *name, struct err *err)
{
    const struct path copy = path_of("%s/raftmgr-segment.tmp", folder);

    int failed = file_copy(from, copy.text, 0, err);
    if (!failed)
        failed = file_sync(copy.text, 0, err);
    /* A segment that has lost its name meanwhile may have been reused. */
    if (!failed && !file_exists(from))
        failed = err_set_errno(err, errno, "could not copy file '%s' to '%s'", from, folder);
    return file_commit(copy.text, path_of("%s/%s", folder, name).text, failed, err);
}
