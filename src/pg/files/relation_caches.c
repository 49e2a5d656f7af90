/* relation_caches.c - see relation_caches.h. */
#include "pg/files/relation_caches.h"

#include "base/file.h"
#include "base/path.h"

#define COMPARED_BYTES 64 /* the OID of the database is among them */

/* CREATE DATABASE can copy the file of its template, so files that begin alike count as one. */
bool relation_caches_show_postmaster(const char *data_directory)
{
    uint8_t first[COMPARED_BYTES];
    uint8_t other[COMPARED_BYTES];
    bool has_first = false;

    for (AUTO(folder) databases = folder_of(path_of("%s/base", data_directory).text); folder_next(&databases);) {
        const struct path cache = path_of("%s/pg_internal.init", databases.path.text);
        /* A start cleans only the directories whose name is a number. */
        if (databases.name[strspn(databases.name, "0123456789")] ||
            file_read_at(cache.text, 0, has_first ? other : first, COMPARED_BYTES, NULL) < 0)
            continue;
        if (has_first && memcmp(first, other, COMPARED_BYTES) != 0)
            return true;
        has_first = true;
    }
    return false;
}
