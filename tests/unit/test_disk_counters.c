/* test_disk_counters.c - a disk counts as dead only if counters that are known to work show no request at all. */
#include "base/disk_counters.h"
#include "unit.h"

#define SECOND_US INT64_C(1000000)
#define IDLE "1 0 8 1  100 0 1000 9  4 500 9  0 0 0 0  5 1"
#define WROTE "1 0 8 1  101 0 1008 9  4 501 9  0 0 0 0  5 1"
#define ZEROS "0 0 0 0  0 0 0 0  0 0 0"
#define ON true
#define OFF false

static void slow_disk_shows_its_writes(void)
{
    static const struct {
        const char *text;
        bool writes;
    } rows[] = {
        { "1 0 8 1  100 0 1000 9  4 500 9", false },   /* the first reading */
        { "1 0 8 1  102 0 3000 9  4 510 9", true },    /* a megabyte */
        { "9 0 80 1  102 0 3000 9  4 1510 9", false }, /* only busy */
        { "9 0 80 1  103 0 3008 9  0 1512 9", false }, /* a log */
        { "9 0 80 1  104 0 3016 9  9 2500 9", true },
    };
    struct disk_counters before = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct disk_counters after = disk_counters_parse(rows[i].text, ON, (int64_t)(i + 1) * SECOND_US);
        CU_ASSERT_EQUAL(disk_counters_show_writes(&before, &after), rows[i].writes);
        before = after;
    }
}

static bool shows_no_work(enum disk_proof proof, const char *first, bool was_on, const char *second, bool is_on)
{
    const struct disk_counters before = disk_counters_parse(first, was_on, SECOND_US);
    const struct disk_counters after = disk_counters_parse(second, is_on, 3 * SECOND_US);

    return disk_counters_show_no_work(proof, &before, &after);
}

static void any_request_is_work(void)
{
    CU_ASSERT_TRUE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, ON, IDLE, ON));
    CU_ASSERT_TRUE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, ON, "1 0 8 1  100 0 1000 9  9 2500 99  0 0 0 0  5 1", ON));
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, ON, WROTE, ON));
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, ON, "2 0 9 1  100 0 1000 9  4 500 9  0 0 0 0  5 1", ON));
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, ON, "1 0 8 1  100 0 1000 9  4 500 9  1 0 8 1  5 1", ON));
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, ON, "1 0 8 1  100 0 1000 9  4 500 9  0 0 0 0  6 1", ON));
}

static void reads_and_flushes_are_no_writes(void)
{
    const struct disk_counters idle = disk_counters_parse(IDLE, ON, SECOND_US);
    const struct disk_counters read =
        disk_counters_parse("9 0 99 1  101 0 1000 9  4 500 9  0 0 0 0  6 1", ON, 3 * SECOND_US);
    const struct disk_counters wrote =
        disk_counters_parse("1 0 8 1  101 0 1008 9  4 500 9  0 0 0 0  5 1", ON, 3 * SECOND_US);

    CU_ASSERT_TRUE(disk_counters_show_no_write(DISK_PROOF_WHILE_ON, &idle, &read));
    CU_ASSERT_FALSE(disk_counters_show_no_write(DISK_PROOF_WHILE_ON, &idle, &wrote));
    CU_ASSERT_FALSE(disk_counters_show_no_write(DISK_PROOF_FAILED, &idle, &read));
}

static void counters_that_may_not_count_prove_nothing(void)
{
    const struct disk_counters missing = disk_counters_read(0, SECOND_US);
    const struct disk_counters read = disk_counters_parse(IDLE, ON, SECOND_US);

    CU_ASSERT_FALSE(disk_counters_show_no_work(DISK_PROOF_ALWAYS, &missing, &missing));
    CU_ASSERT_FALSE(disk_counters_show_no_work(DISK_PROOF_ALWAYS, &read, &missing));
    CU_ASSERT_FALSE(disk_counters_show_writes(&missing, &read));
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_NONE, IDLE, OFF, IDLE, OFF));
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_NONE, ZEROS, ON, ZEROS, ON));    /* a driver that never counts */
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_FAILED, IDLE, ON, IDLE, ON));    /* or not always */
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, ON, IDLE, OFF)); /* turned off later */
    CU_ASSERT_FALSE(shows_no_work(DISK_PROOF_WHILE_ON, IDLE, OFF, IDLE, ON));
    CU_ASSERT_TRUE(shows_no_work(DISK_PROOF_NONE, IDLE, ON, IDLE, ON));     /* it died before the first proof */
    CU_ASSERT_TRUE(shows_no_work(DISK_PROOF_ALWAYS, IDLE, OFF, IDLE, OFF)); /* LVM on an older kernel */
}

static enum disk_proof prove(enum disk_proof proof, bool was_on, const char *second, bool is_on)
{
    const struct disk_counters before = disk_counters_parse(IDLE, was_on, SECOND_US);
    const struct disk_counters after = disk_counters_parse(second, is_on, SECOND_US + 1);

    return disk_counters_prove(proof, &before, &after);
}

static void own_write_tests_the_counters(void)
{
    CU_ASSERT_EQUAL(prove(DISK_PROOF_FAILED, ON, WROTE, ON), DISK_PROOF_WHILE_ON);
    CU_ASSERT_EQUAL(prove(DISK_PROOF_WHILE_ON, ON, IDLE, ON), DISK_PROOF_FAILED);
    CU_ASSERT_EQUAL(prove(DISK_PROOF_NONE, OFF, WROTE, OFF), DISK_PROOF_ALWAYS);
    CU_ASSERT_EQUAL(prove(DISK_PROOF_ALWAYS, OFF, IDLE, OFF), DISK_PROOF_NONE);
    CU_ASSERT_EQUAL(prove(DISK_PROOF_WHILE_ON, OFF, WROTE, OFF), DISK_PROOF_WHILE_ON); /* an earlier request */
    CU_ASSERT_EQUAL(prove(DISK_PROOF_NONE, ON, WROTE, OFF), DISK_PROOF_NONE);
}

static const struct unit_test tests[] = {
    { "a slow disk shows its writes", slow_disk_shows_its_writes },
    { "reads and flushes are no writes", reads_and_flushes_are_no_writes },
    { "a request of any kind is work", any_request_is_work },
    { "counters that are missing, off or turned off later prove nothing", counters_that_may_not_count_prove_nothing },
    { "an own write tests the counters", own_write_tests_the_counters },
};

const struct unit_suite suite_disk_counters = UNIT_SUITE("disk_counters", tests);
