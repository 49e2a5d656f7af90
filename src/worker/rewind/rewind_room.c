/*
 * rewind_room.c - is there room on the disk for a rewind? See rewind.h.
 *
 * After a rewind the data directory is as large as the source's. So it needs at least the difference. The check refuses
 * only a rewind that would certainly fail: nothing says on which of the node's file systems the new files will be.
 */
#include "base/tree.h"
#include "pg/files/data_place.h"
#include "worker/rewind/rewind.h"

#define PLACES_MAX 64

bool rewind_has_room(const char *directory, uint64_t bytes)
{
    return file_room(directory, 0) >= bytes + REWIND_SPARE_BYTES;
}

/* File systems, each counted once. */
struct places {
    dev_t devices[PLACES_MAX];
    uint32_t count;
    uint64_t free_bytes;
};

static void rewind_room_add_place(struct places *places, const char *path)
{
    struct stat found;

    if (stat(path, &found) < 0)
        return;
    for (uint32_t i = 0; i < places->count; i++)
        if (places->devices[i] == found.st_dev)
            return;
    if (places->count < PLACES_MAX)
        places->devices[places->count++] = found.st_dev;
    places->free_bytes += file_room(path, 0);
}

int rewind_room_check(struct rewind *rewind, struct err *err)
{
    const char *data_directory = rewind->config->data_directory;
    struct places places = { 0 };

    rewind_room_add_place(&places, data_directory);
    for (AUTO(data_links) links = data_links_of(data_directory); data_links_next(&links);)
        rewind_room_add_place(&places, links.path.text);
    if (places.free_bytes >= rewind->copied_bytes)
        return 0;
    uint64_t room_bytes = tree_size(data_directory) + places.free_bytes;
    if (room_bytes >= rewind->source_bytes)
        return 0;
    return err_set(err, ERR_NO_SPACE, "pg_rewind needs at least %" PRIu64 " MB more in '%s': make room there",
                   ((rewind->source_bytes - room_bytes) >> 20) + 1, data_directory);
}
