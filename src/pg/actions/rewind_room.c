/*
 * rewind_room.c - is there room on the disk for a rewind? See rewind.h.
 *
 * After a rewind the data directory is as large as the source's. So it needs at least the difference. The check refuses
 * only a rewind that would certainly fail: nothing says on which of the node's file systems the new files will be.
 */
#include <dirent.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "pg/actions/rewind.h"

#define PLACES_MAX 64

/* 0: it is not known. */
static uint64_t rewind_room_free_bytes(const char *directory)
{
    struct statvfs room;

    return statvfs(directory, &room) == 0 ? (uint64_t)room.f_bavail * room.f_frsize : 0;
}

bool rewind_has_room(const char *directory, uint64_t bytes)
{
    return rewind_room_free_bytes(directory) >= bytes + REWIND_SPARE_BYTES;
}

/* File systems, each counted once. */
struct places {
    dev_t devices[PLACES_MAX];
    uint32_t count;
    uint64_t free_bytes;
};

static void rewind_room_add_place(struct places *places, const char *directory, const char *name)
{
    char path[FILE_PATH_SIZE + NAME_MAX];
    struct stat found;

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    if (stat(path, &found) < 0)
        return;
    for (uint32_t i = 0; i < places->count; i++)
        if (places->devices[i] == found.st_dev)
            return;
    if (places->count < PLACES_MAX)
        places->devices[places->count++] = found.st_dev;
    places->free_bytes += rewind_room_free_bytes(path);
}

/* The sum of the file systems of the data directory, its WAL and its tablespaces. */
static uint64_t rewind_room_all_free_bytes(const char *data_directory)
{
    char links[FILE_PATH_SIZE];
    struct places places = { 0 };
    const struct dirent *entry;

    rewind_room_add_place(&places, data_directory, ".");
    rewind_room_add_place(&places, data_directory, "pg_wal");
    (void)snprintf(links, sizeof links, "%s/pg_tblspc", data_directory);
    DIR *directory = opendir(links);
    if (!directory)
        return places.free_bytes;
    while ((entry = readdir(directory)) != NULL)
        rewind_room_add_place(&places, links, entry->d_name);
    (void)closedir(directory);
    return places.free_bytes;
}

static int rewind_room_have_size(struct action *action, const struct child_end *end, struct err *err)
{
    const struct rewind *rewind = action->state;
    const char *data_directory = action->config->data_directory;
    uint64_t room_bytes = strtoull(end->output, NULL, 10) + rewind_room_all_free_bytes(data_directory);

    if (end->problem[0] || room_bytes >= rewind->source_bytes)
        return 0;
    return err_set(err, ERR_NO_SPACE, "pg_rewind needs at least %" PRIu64 " MB more in '%s': make room there",
                   ((rewind->source_bytes - room_bytes) >> 20) + 1, data_directory);
}

int rewind_room_check(struct action *action, struct err *err)
{
    const struct rewind *rewind = action->state;
    const char *data_directory = action->config->data_directory;
    const char *const argv[] = { "du", "--summarize", "--bytes", "--dereference", "--", data_directory, NULL };

    (void)err;
    if (rewind_room_all_free_bytes(data_directory) >= rewind->copied_bytes)
        return 0;
    return action_run(action, argv, NULL, rewind_room_have_size);
}
