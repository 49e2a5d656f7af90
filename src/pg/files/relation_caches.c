/* relation_caches.c - see relation_caches.h. */
#include "pg/files/relation_caches.h"

#include <errno.h>

#include "base/file.h"
#include "base/path.h"
#include "pg/connections/programs.h"
#include "pg/files/control.h"

#define COMPARED_BYTES 64 /* the OID of the database is among them */

struct cache_search {
    bool failed; /* something exists, but could not be read */
    bool has_first;
    uint8_t first[COMPARED_BYTES];
};

/* A start cleans only the tablespaces and databases whose name is a number. */
static bool relation_caches_is_number(const char *name)
{
    return !name[strspn(name, "0123456789")];
}

static void relation_caches_note_error(struct cache_search *search, int error)
{
    search->failed = search->failed || (error != 0 && error != ENOENT);
}

/* Returns when the file of this directory was written, or 0 if that is not known. */
static int64_t relation_caches_written_us(struct cache_search *search, const char *directory)
{
    const int64_t changed_us = file_changed_us(path_of("%s/pg_internal.init", directory).text);

    relation_caches_note_error(search, changed_us == 0 ? errno : 0);
    return changed_us;
}

/* Returns whether a database in this directory has a file, not older than since_us, that differs from the first one of
 * the search. CREATE DATABASE can copy the file of its template, so files that begin alike count as one. */
static bool relation_caches_find_second(struct cache_search *search, const char *directory, int64_t since_us)
{
    AUTO(folder) databases = folder_of(directory);
    uint8_t other[COMPARED_BYTES];

    while (folder_next(&databases)) {
        if (!relation_caches_is_number(databases.name) ||
            relation_caches_written_us(search, databases.path.text) < since_us)
            continue;
        const int failed = file_read_at(path_of("%s/pg_internal.init", databases.path.text).text, 0,
                                        search->has_first ? other : search->first, COMPARED_BYTES, NULL);
        if (failed) {
            search->failed = search->failed || (failed != -ERR_NOT_FOUND && failed != -ERR_CORRUPT);
            continue;
        }
        if (search->has_first && memcmp(search->first, other, COMPARED_BYTES) != 0)
            return true;
        search->has_first = true;
    }
    relation_caches_note_error(search, databases.error);
    return false;
}

static bool relation_caches_search_tablespaces(struct cache_search *search, const char *data_directory)
{
    /* A start cannot clean a tablespace that is not mounted. Its files are then older than the one in global, which the
     * first session after that start writes. */
    const int64_t since_us = relation_caches_written_us(search, path_of("%s/global", data_directory).text);
    struct control control;

    if (since_us == 0)
        return false;
    if (control_read(data_directory, &control, NULL) < 0) {
        search->failed = true;
        return false;
    }
    /* A tablespace may also have the directory of another major version, which no start of this server cleans. */
    const struct path version = path_of("PG_%u_%" PRIu32, programs_major(data_directory), control.catalog);
    AUTO(folder) spaces = folder_of(path_of("%s/pg_tblspc", data_directory).text);
    while (folder_next(&spaces))
        if (relation_caches_is_number(spaces.name) &&
            relation_caches_find_second(search, path_of("%s/%s", spaces.path.text, version.text).text, since_us))
            return true;
    relation_caches_note_error(search, spaces.error);
    return false;
}

bool relation_caches_show_postmaster(const char *data_directory, bool *ret_failed)
{
    struct cache_search search = { 0 };
    const bool shown = relation_caches_find_second(&search, path_of("%s/base", data_directory).text, 0) ||
                       relation_caches_search_tablespaces(&search, data_directory);

    *ret_failed = !shown && search.failed;
    return shown;
}
