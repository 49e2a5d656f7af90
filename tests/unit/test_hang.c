/* test_hang.c - only time that the loop wastes counts as a hang, and the limit is never shorter than the cluster's
 * patience. */
#include "core/host/hang.h"
#include "unit.h"

static void counts_wasted_time(void)
{
    static const struct {
        struct hang_look look;
        int64_t wasted_ms;
    } rows[] = {
        { { .sleeps = true, .awaits_lock = true }, HANG_LOOK_MS },                       /* a deadlock */
        { { .sleeps = true, .awaits_lock = true, .in_disk_call = true }, HANG_LOOK_MS }, /* one within a library */
        { { .sleeps = true }, HANG_LOOK_MS },                                            /* a read that never ends */
        { { .sleeps = true, .other_is_busy = true }, HANG_LOOK_MS },
        { { .own_ms = 990 }, 990 }, /* it spins */
        { { .own_ms = 990, .in_disk_call = true }, 990 },
        { { .sleeps = true, .awaits_lock = true, .other_is_busy = true, .others_ms = 980 },
          980 },                                 /* the holder spins */
        { { .own_ms = 3600000 }, HANG_LOOK_MS }, /* a paused machine has charged the pause to it */
        { { .own_ms = 10 }, 10 },                /* it is starved */
        { { .others_ms = 500 }, 0 },             /* it is swapped out */
        { { .in_disk_call = true }, 0 },         /* a frozen disk */
        { { .sleeps = true, .in_disk_call = true, .others_ms = 50 }, 0 },      /* a network mount */
        { { .sleeps = true, .awaits_lock = true, .other_is_busy = true }, 0 }, /* the holder waits for a disk */
        { { .sleeps = true, .awaits_lock = true, .other_is_busy = true, .others_ms = -20 }, 0 },
        { { .traced = true, .sleeps = true, .awaits_lock = true }, 0 },
        { { .traced = true, .own_ms = 990 }, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(hang_wasted_ms(&rows[i].look), rows[i].wasted_ms);
}

static void limits(void)
{
    static const struct {
        uint32_t timeout_ms, stall_ms, failure_ms, limit_ms;
    } rows[] = {
        { 60000, 20000, 1000, 60000 },  { 0, 20000, 1000, 0 },        { 90000, 20000, 1000, 90000 },
        { 60000, 50000, 1000, 150000 }, { 60000, 200, 30000, 90000 }, { 1, 200, 200, HANG_LIMIT_MIN_MS },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct policy policy = { .stall_timeout_ms = rows[i].stall_ms, .failure_timeout_ms = rows[i].failure_ms };
        CU_ASSERT_EQUAL(hang_limit_ms(rows[i].timeout_ms, &policy), rows[i].limit_ms);
    }
}

static const struct unit_test tests[] = {
    { "only the time that the loop wastes counts", counts_wasted_time },
    { "the limit follows hang_timeout and stall_timeout", limits },
};

const struct unit_suite suite_hang = UNIT_SUITE("hang", tests);
