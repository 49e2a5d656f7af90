/* test_relation_caches.c - the search for pg_internal.init tells a file that is absent from one that is unreadable. */
#include "pg/files/relation_caches.h"

#include "base/file.h"
#include "unit.h"

#define CACHE_BYTES 64

static char data[PATH_TEXT_SIZE];
static bool failed;

static struct path cache_of(int database)
{
    const struct path path = path_of("%s/base/%d/pg_internal.init", data, database);

    CU_ASSERT_EQUAL(file_make_parents(path.text, 0700, NULL), 0);
    return path;
}

static void write_cache(int database, uint8_t first, size_t length)
{
    const uint8_t bytes[CACHE_BYTES] = { first };

    CU_ASSERT_EQUAL(file_write(cache_of(database).text, bytes, length, 0600, NULL), 0);
}

static void absent_short_and_copied_files_show_nothing(void)
{
    (void)unit_path(data, sizeof data, "caches-absent");
    (void)cache_of(1);
    write_cache(2, 2, CACHE_BYTES);
    write_cache(3, 2, CACHE_BYTES);
    write_cache(4, 4, CACHE_BYTES - 1);
    CU_ASSERT(!relation_caches_show_postmaster(data, &failed) && !failed);
    write_cache(4, 4, CACHE_BYTES);
    CU_ASSERT(relation_caches_show_postmaster(data, &failed) && !failed);
}

static void an_unreadable_file_matters_only_without_a_second_one(void)
{
    (void)unit_path(data, sizeof data, "caches-unreadable");
    write_cache(1, 1, CACHE_BYTES);
    /* Not even root can read a directory like a file. */
    CU_ASSERT_EQUAL(file_make_directory(cache_of(2).text, 0700, NULL), 0);
    CU_ASSERT(!relation_caches_show_postmaster(data, &failed) && failed);
    write_cache(3, 3, CACHE_BYTES);
    CU_ASSERT(relation_caches_show_postmaster(data, &failed) && !failed);
}

static const struct unit_test tests[] = {
    { "absent, short and copied files show nothing, and are no failure", absent_short_and_copied_files_show_nothing },
    { "an unreadable file matters only without a second one", an_unreadable_file_matters_only_without_a_second_one },
};
const struct unit_suite suite_relation_caches = UNIT_SUITE("relation_caches", tests);
