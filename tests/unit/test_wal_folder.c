/* test_wal_folder.c - a client that has missed two promotions within one segment still finds its WAL. */
#include "pg/files/wal_folder.h"

#include <unistd.h>

#include "base/file.h"
#include "pg/files/archive_notes.h"
#include "unit.h"

#define MIB UINT64_C(0x100000)
#define PASSED "000000030000000000000015"
#define ENDED "000000050000000000000020"

static char data[PATH_SIZE];

static void put_partial(const char *name)
{
    char path[2 * PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/pg_wal/archive_status/", data);
    CU_ASSERT_EQUAL_FATAL(file_make_parents(path, 0700, NULL), 0);
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s.partial", data, name);
    FILE *file = fopen(path, "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT_EQUAL(ftruncate(fileno(file), 16 * MIB), 0); /* the usual size of a segment */
    CU_ASSERT_EQUAL(fclose(file), 0);
}

static void a_timeline_within_one_segment_is_served(void)
{
    static struct pg_status pg;

    (void)unit_path(data, sizeof data, "wal-folder");
    pg.wal.room.segment_bytes = MIB;
    pg.history = (struct history){
        3,
        { { { 1 }, { 0x15 * MIB + 100 }, 0 }, { { 3 }, { 0x15 * MIB + 900 }, 0 }, { { 5 }, { 0x20 * MIB + 100 }, 0 } }
    };
    put_partial(PASSED);
    put_partial(ENDED);
    wal_folder_restore_passed(data, &pg);
    CU_ASSERT_EQUAL(wal_folder_size(data, PASSED), 16 * MIB);
    CU_ASSERT_EQUAL(wal_folder_size(data, PASSED ".partial"), 16 * MIB);
    CU_ASSERT(archive_notes_has(data, PASSED, NOTE_DONE));
    CU_ASSERT_EQUAL(wal_folder_size(data, ENDED), -1); /* its clients read the next timeline's segment */
}

static const struct unit_test tests[] = {
    { "a timeline within one segment is served", a_timeline_within_one_segment_is_served },
};
const struct unit_suite suite_wal_folder = UNIT_SUITE("wal_folder", tests);
