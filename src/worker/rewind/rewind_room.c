/*
 * rewind_room.c - is there room on the disk for a rewind? See rewind.h.
 *
 * After a rewind the data directory is as large as the source's. So it needs at least the difference. The check refuses
 * only a rewind that would certainly fail: nothing says on which of the node's file systems the new files will be.
 */
#include "base/tree.h"
#include "pg/files/data_place.h"
#include "worker/rewind/rewind.h"

bool rewind_has_room(const char *directory, uint64_t bytes)
{
    return file_room(directory, 0) >= bytes + REWIND_SPARE_BYTES;
}

int rewind_room_check(struct rewind *rewind, struct err *err)
{
    const char *data_directory = rewind->config->data_directory;
    uint64_t free_bytes = data_place_room(data_directory, data_directory, true);

    if (free_bytes >= rewind->copied_bytes)
        return 0;
    uint64_t room_bytes = tree_size(data_directory) + free_bytes;
    if (room_bytes >= rewind->source_bytes)
        return 0;
    return err_set(err, ERR_NO_SPACE, "pg_rewind needs at least %" PRIu64 " MB more in '%s': free some space there",
                   ((rewind->source_bytes - room_bytes) >> 20) + 1, data_directory);
}
