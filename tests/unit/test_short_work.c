/* test_short_work.c - a planned stop waits only for work that is young and has begun before the wait. */
#include "core/server/short_work.h"

#include "unit.h"

#define MS INT64_C(1000)

static void only_young_and_earlier_work_counts(void)
{
    static const struct {
        int64_t age_ms, waited_ms;
        bool holds;
    } rows[] = {
        { 0, 0, true },     { 999, 0, true },    { 1000, 0, false },    { 60000, 0, false },
        { 500, 500, true }, { 499, 500, false }, { 1000, 1000, false }, { -5, 0, false }, /* the clock was set back */
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(short_work_holds_stop(rows[i].age_ms * MS, rows[i].waited_ms * MS), rows[i].holds);
}

static void the_shutdown_keeps_its_time(void)
{
    CU_ASSERT_EQUAL(short_work_limit_us(30000 * MS), SHORT_WORK_US);
    CU_ASSERT_EQUAL(short_work_limit_us(1000 * MS), 200 * MS);
}

static const struct unit_test tests[] = {
    { "only young work that has begun before the wait counts", only_young_and_earlier_work_counts },
    { "the shutdown keeps most of a short time limit", the_shutdown_keeps_its_time },
};

const struct unit_suite suite_short_work = UNIT_SUITE("short_work", tests);
