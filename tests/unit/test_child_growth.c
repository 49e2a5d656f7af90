/* test_child_growth.c - a program that prints nothing, as Barman, shows its progress by the room that it takes. */
#include "pg/connections/child.h"

#include "base/clock.h"
#include "base/file.h"
#include "loop_test.h"

#define SILENT_US 100000

static void ignore_end(void *ctx, const struct child_end *end)
{
    (void)ctx;
    (void)end;
}

/* Others use the file system too, and may free more meanwhile. So it writes until that shows. */
static bool growth_shows(struct child *child, const char *directory)
{
    static const char bytes[4U << 20];
    char path[1100];

    (void)snprintf(path, sizeof path, "%s/restored", directory);
    CU_ASSERT_EQUAL(file_remove(path, NULL), 0);
    child_watch_growth(child, directory);
    int64_t before_us = clock_boot_us();
    CU_ASSERT_EQUAL(file_replace(path, bytes, sizeof bytes, 0600, NULL), 0);
    int64_t silent_us = child_silent_us(child);
    return silent_us <= clock_boot_us() - before_us;
}

static void a_growing_copy_is_not_silent(void)
{
    static const char *const argv[] = { "sleep", "60", NULL };
    const struct child_spec spec = { .argv = argv, .timeout_ms = 60000 };
    struct pool pool = { .loop = &loop };
    char directory[1024];

    (void)unit_path(directory, sizeof directory, ".");
    loop_start();
    struct child *child = child_run(&pool, &spec, ignore_end, NULL);
    RUN_UNTIL(child_silent_us(child) >= SILENT_US);
    RUN_UNTIL(growth_shows(child, directory));
    child_kill(child);
    RUN_UNTIL(pool.alive == 0);
    loop_end();
}

static const struct unit_test tests[] = {
    { "a silent program that fills the disk makes progress", a_growing_copy_is_not_silent },
};

const struct unit_suite suite_child_growth = UNIT_SUITE("child_growth", tests);
