/* test_wal_spares.c - only segments that no WAL can reach are taken away before a promotion. */
#include "pg/files/wal_spares.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/files/wal.h"
#include "unit.h"

#define SEGMENT UINT64_C(0x100000)
#define PAGE_ADDRESS 8
#define LAST 4094 /* the WAL ends in this segment, shortly before the middle part of the names changes */
#define SPARES 9

static const struct timeline own = { 3 };
static const struct timeline earlier = { 2 };
static const struct lsn end = { LAST * SEGMENT + 100 };
static char data[PATH_SIZE];

/* A recycled segment still has the address of its former number. */
static void make_segment(struct timeline timeline, uint64_t number, uint64_t written_as)
{
    char path[2 * PATH_SIZE];
    uint64_t address = written_as * SEGMENT;

    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", data,
                   wal_file_name(timeline, (struct lsn){ number * SEGMENT }, SEGMENT).text);
    CU_ASSERT_EQUAL_FATAL(file_make_parents(path, 0700, NULL), 0);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    CU_ASSERT(ftruncate(fd, SEGMENT) == 0 && pwrite(fd, &address, sizeof address, PAGE_ADDRESS) == sizeof address);
    (void)close(fd);
}

static void make_wal(const char *name)
{
    (void)unit_path(data, sizeof data, name);
    make_segment(own, LAST, LAST);
    for (uint64_t i = 1; i <= SPARES; i++)
        make_segment(own, LAST + i, i);
}

static bool exists(struct timeline timeline, uint64_t number)
{
    return wal_exists(data, timeline, (struct lsn){ number * SEGMENT }, SEGMENT);
}

static void a_few_spares_stay(void)
{
    make_wal("spares-stay");
    make_segment(earlier, LAST + SPARES, LAST + SPARES);
    CU_ASSERT_EQUAL(wal_spares_drop(data, own, end), SPARES - WAL_SPARES_KEPT);
    for (uint64_t i = 0; i <= SPARES; i++)
        CU_ASSERT_EQUAL(exists(own, LAST + i), i <= WAL_SPARES_KEPT);
    CU_ASSERT(exists(earlier, LAST + SPARES));
    CU_ASSERT_EQUAL(wal_spares_drop(data, own, end), 0);
}

static void nothing_goes_if_the_wal_goes_on(void)
{
    make_wal("spares-written");
    make_segment(own, LAST + 1, LAST + 1);
    CU_ASSERT_EQUAL(wal_spares_drop(data, own, end), 0);
    CU_ASSERT_EQUAL(wal_spares_drop(data, own, (struct lsn){ (LAST - 5) * SEGMENT }), 0);
    CU_ASSERT(exists(own, LAST) && exists(own, LAST + SPARES));
}

static const struct unit_test tests[] = {
    { "a few spare segments stay, and all of other timelines", a_few_spares_stay },
    { "nothing goes if the WAL goes on behind its supposed end", nothing_goes_if_the_wal_goes_on },
};
const struct unit_suite suite_wal_spares = UNIT_SUITE("wal_spares", tests);
