/* test_clone_progress.c - people see how long a copy still takes; a log gets a line now and then, not hundreds. */
#include "cli/clone/clone_progress.h"

#include "unit.h"

#define SECOND 1000000

static void draws_a_bar(void)
{
    struct clone_progress progress = { .terminal = true, .begun_us = SECOND };
    char text[CLONE_PROGRESS_SIZE];

    CU_ASSERT_TRUE(clone_progress_take(&progress, "  51200/102400 kB (50%), 0/1 tablespace", 11 * SECOND, text));
    CU_ASSERT_STRING_EQUAL(text, "[==========          ] 50%, 50 MB of 100 MB, 5.0 MB/s, left: 10.0 s");
    CU_ASSERT_TRUE(clone_progress_take(&progress, "102500/102400 kB (100%), 1/1 tablespace", 21 * SECOND, text));
    CU_ASSERT_STRING_EQUAL(text, "[====================] 100%, 100 MB of 100 MB, 5.0 MB/s");
    CU_ASSERT_FALSE(clone_progress_take(&progress, "pg_basebackup: error: no", 22 * SECOND, text));
}

static void writes_few_lines(void)
{
    struct clone_progress progress = { .begun_us = SECOND };
    char text[CLONE_PROGRESS_SIZE];
    char line[64];
    unsigned lines = 0;

    for (int i = 1; i < 1000; i++) { /* a second each */
        (void)snprintf(line, sizeof line, "%d/1000 kB (%d%%), 0/1 tablespace", i, i / 10);
        lines += clone_progress_take(&progress, line, (1 + (int64_t)i) * SECOND, text);
    }
    CU_ASSERT_EQUAL(lines, 9);
    CU_ASSERT_STRING_EQUAL(text, "90%, 900 kB of 1000 kB, 1023 B/s, left: 1 min 40 s");
}

static const struct unit_test tests[] = {
    { "a terminal shows a bar with speed and time left", draws_a_bar },
    { "a log gets a line for each tenth", writes_few_lines },
};

const struct unit_suite suite_clone_progress = UNIT_SUITE("clone_progress", tests);
