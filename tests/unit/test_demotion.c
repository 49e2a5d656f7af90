/* test_demotion.c - a demotion waits for an archiver that makes progress, and for no other. */
#include "core/operate/demotion.h"
#include "unit.h"

#define SECOND INT64_C(1000000)
#define SEGMENT UINT64_C(100)

static void the_backlog_is_awaited(void)
{
    static struct report primary = { .wal.archive.wal = { SEGMENT } };
    const struct lsn end = { 3 * SEGMENT + 40 };
    struct demotion_archive archive = { 0 };

    demotion_observe(&archive, NULL, 0);
    demotion_observe(&archive, &primary, 0); /* archive_mode is off, and the mark is from earlier times */
    CU_ASSERT_FALSE(demotion_awaits_archiver(&archive, end, SEGMENT, 0));
    primary.wal.archives = true;
    demotion_observe(&archive, &primary, 0);
    demotion_observe(&archive, &primary, 14 * SECOND);
    CU_ASSERT(demotion_awaits_archiver(&archive, end, SEGMENT, 14 * SECOND));
    CU_ASSERT_FALSE(demotion_awaits_archiver(&archive, end, SEGMENT, 15 * SECOND));
    CU_ASSERT_EQUAL(demotion_count_backlog(&archive, end, SEGMENT), 2);
    CU_ASSERT_EQUAL(demotion_count_backlog(&archive, end, 0), 0);
    CU_ASSERT_EQUAL(demotion_count_backlog(&archive, (struct lsn){ 0 }, SEGMENT), 0);
    primary.wal.archive.wal.at += SEGMENT;
    demotion_observe(&archive, &primary, 14 * SECOND);
    CU_ASSERT(demotion_awaits_archiver(&archive, end, SEGMENT, 15 * SECOND));
    primary.wal.archives = false; /* the report of its stop */
    primary.wal.archive.wal.at += SEGMENT;
    demotion_observe(&archive, &primary, 15 * SECOND);
    CU_ASSERT_FALSE(demotion_awaits_archiver(&archive, end, SEGMENT, 15 * SECOND));
}

static const struct unit_test tests[] = {
    { "the archiver's backlog is awaited while it shrinks", the_backlog_is_awaited },
};
const struct unit_suite suite_demotion = UNIT_SUITE("demotion", tests);
