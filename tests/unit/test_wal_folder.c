/* test_wal_folder.c - copies of segments of any size, and which segments lie past a fork. */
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

static void only_ended_timelines_have_segments_past_a_fork(void)
{
    static struct pg_status pg = { .timeline = { 5 }, .wal.room.segment_bytes = MIB };

    pg.history.count = 2;
    pg.history.rows[0] = (struct history_row){ .timeline = { 1 }, .end = { 0x10 * MIB + 40 } };
    pg.history.rows[1] = (struct history_row){ .timeline = { 3 }, .end = { 0x20 * MIB } };
    CU_ASSERT(!wal_file_is_past_fork(&pg, "000000010000000000000010"));
    CU_ASSERT(wal_file_is_past_fork(&pg, "000000010000000000000011"));
    CU_ASSERT(!wal_file_is_past_fork(&pg, "000000010000000000000011.partial"));
    CU_ASSERT(!wal_file_is_past_fork(&pg, "000000020000000000000030"));
    CU_ASSERT(!wal_file_is_past_fork(&pg, "00000003000000000000001F"));
    CU_ASSERT(wal_file_is_past_fork(&pg, "000000030000000000000020"));
    CU_ASSERT(!wal_file_is_past_fork(&pg, "000000050000000000000030"));
}

static const struct unit_test tests[] = {
    { "a large segment is copied whole", a_large_segment_is_copied_whole },
    { "only ended timelines have segments past a fork", only_ended_timelines_have_segments_past_a_fork },
};
const struct unit_suite suite_wal_folder = UNIT_SUITE("wal_folder", tests);
