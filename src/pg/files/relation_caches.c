/* relation_caches.c - see relation_caches.h. */
#include "pg/files/relation_caches.h"

#include "base/file.h"
#include "base/path.h"
#include "pg/connections/programs.h"
#include "pg/files/control.h"

#define COMPARED_BYTES 64 /* the OID of the database is among them */

struct first_cache {
    bool found;
    uint8_t bytes[COMPARED_BYTES];
};

/* A start cleans only the tablespaces and databases whose name is a number. */
static bool relation_caches_is_number(const char *name)
{
    return !name[strspn(name, "0123456789")];
}

/* Returns whether a database in this directory has a file, not older than since_us, that differs from the first one of
 * the search. CREATE DATABASE can copy the file of its template, so files that begin alike count as one. */
static bool relation_caches_find_second(const char *directory, int64_t since_us, struct first_cache *first)
{
    uint8_t other[COMPARED_BYTES];

    for (AUTO(folder) databases = folder_of(directory); folder_next(&databases);) {
        const struct path cache = path_of("%s/pg_internal.init", databases.path.text);
        if (!relation_caches_is_number(databases.name) || file_changed_us(cache.text) < since_us ||
            file_read_at(cache.text, 0, first->found ? other : first->bytes, COMPARED_BYTES, NULL) < 0)
            continue;
        if (first->found && memcmp(first->bytes, other, COMPARED_BYTES) != 0)
            return true;
        first->found = true;
    }
    return false;
}

bool relation_caches_show_postmaster(const char *data_directory)
{
    struct first_cache first = { 0 };
    struct control control;

    if (relation_caches_find_second(path_of("%s/base", data_directory).text, 0, &first))
        return true;
    /* A start cannot clean a tablespace that is not mounted. Its files are then older than the one in global, which the
     * first session after that start writes. */
    const int64_t since_us = file_changed_us(path_of("%s/global/pg_internal.init", data_directory).text);
    if (since_us == 0 || control_read(data_directory, &control, NULL) < 0)
        return false;
    /* A tablespace may also have the directory of another major version, which no start of this server cleans. */
    const struct path version = path_of("PG_%u_%" PRIu32, programs_major(data_directory), control.catalog);
    for (AUTO(folder) spaces = folder_of(path_of("%s/pg_tblspc", data_directory).text); folder_next(&spaces);)
        if (relation_caches_is_number(spaces.name) &&
            relation_caches_find_second(path_of("%s/%s", spaces.path.text, version.text).text, since_us, &first))
            return true;
    return false;
}
