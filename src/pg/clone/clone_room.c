/* clone_room.c - is there room for a copy? See clone_places.h. */
#include <sys/statvfs.h>

#include "pg/clone/clone_places.h"

#include "pg/files/clone_paths.h"

#define SPARE_BYTES (64 * UINT64_C(1048576)) /* for the WAL that is written meanwhile */

/* The file system of the nearest directory that exists. */
static bool clone_places_find_room(const char *path, char *ret_existing, struct statvfs *ret_room)
{
    (void)text_copy(ret_existing, PATH_SIZE, path);
    while (statvfs(ret_existing, ret_room) < 0) {
        char *slash = strrchr(ret_existing, '/');
        if (!slash || slash == ret_existing)
            return statvfs("/", ret_room) == 0;
        *slash = '\0';
    }
    return true;
}

/* Sums up what the copy needs on the file system of this place. */
static uint64_t clone_places_needed(const struct clone_places *places, unsigned long file_system)
{
    char path[PATH_SIZE];
    struct statvfs room;
    uint64_t bytes = SPARE_BYTES;

    if (clone_places_find_room(places->data_directory, path, &room) && room.f_fsid == file_system)
        bytes += places->data_bytes;
    for (unsigned i = 0; i < places->outside_count; i++) {
        if (clone_places_find_room(places->outside[i].path, path, &room) && room.f_fsid == file_system)
            bytes += places->outside[i].bytes;
    }
    return bytes;
}

int clone_places_check_room(const struct clone_places *places, const char *directory, struct err *err)
{
    char path[PATH_SIZE];
    struct statvfs room;

    if (!clone_places_find_room(directory, path, &room))
        return 0; /* the copy will say what is wrong */
    uint64_t needed = clone_places_needed(places, room.f_fsid);
    uint64_t bytes = (uint64_t)(places->discard ? room.f_blocks : room.f_bavail) * room.f_frsize;
    if (bytes >= needed)
        return 0;
    return err_set(err, ERR_NO_SPACE, "a copy of the primary needs %" PRIu64 " MB in '%s', where %" PRIu64 " MB %s",
                   needed >> 20, path_brief(path, 80).text, bytes >> 20,
                   places->discard ? "fit at most: enlarge that file system"
                                   : "are free: free some space there, or delete the current data by " DISCARD_COMMAND);
}
