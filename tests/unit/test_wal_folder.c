/* test_wal_folder.c - copies of segments of any size. */
#include "pg/files/wal_folder.h"

#include <unistd.h>

#include "base/file.h"
#include "unit.h"

#define MIB UINT64_C(0x100000)
#define NAME "000000030000000000000015"

static void a_large_segment_is_copied_whole(void)
{
    char data[PATH_SIZE];
    char folder[2 * PATH_SIZE];
    char path[3 * PATH_SIZE];

    (void)unit_path(data, sizeof data, "wal-folder");
    (void)snprintf(folder, sizeof folder, "%s/pg_wal", data);
    (void)snprintf(path, sizeof path, "%s/" NAME ".partial", folder);
    CU_ASSERT_EQUAL_FATAL(file_make_parents(path, 0700, NULL), 0);
    CU_ASSERT(wal_folder_copy(path, folder, NAME, NULL) < 0);
    CU_ASSERT_EQUAL(wal_folder_size(data, NAME), -1);
    FILE *file = fopen(path, "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT_EQUAL(ftruncate(fileno(file), 32 * MIB), 0);
    CU_ASSERT_EQUAL(fclose(file), 0);
    CU_ASSERT_EQUAL(wal_folder_copy(path, folder, NAME, NULL), 0);
    CU_ASSERT_EQUAL(wal_folder_size(data, NAME), 32 * MIB);
    CU_ASSERT_EQUAL(wal_folder_size(data, NAME ".partial"), 32 * MIB);
}

static const struct unit_test tests[] = {
    { "a large segment is copied whole", a_large_segment_is_copied_whole },
};
const struct unit_suite suite_wal_folder = UNIT_SUITE("wal_folder", tests);
