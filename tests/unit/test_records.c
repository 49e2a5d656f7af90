/* test_records.c - the ring of events is read in order, also after it has wrapped. */
#include "core/log/cluster.h"

#include "unit.h"

static struct cluster cluster;

/* Each record has its number as its time. */
static void write_records(uint64_t count)
{
    for (cluster.record_count = 0; cluster.record_count < count; cluster.record_count++)
        cluster.records[cluster.record_count % RECORDS_MAX].wall_us = (int64_t)cluster.record_count;
}

static void expect_range(uint64_t since, int64_t first, int64_t end)
{
    struct records rising = records_since(&cluster, since);
    struct records falling = rising;

    for (int64_t i = 0; i < end - first; i++) {
        const struct record *oldest = records_take_oldest(&rising);
        const struct record *newest = records_take_newest(&falling);
        CU_ASSERT(oldest && oldest->wall_us == first + i);
        CU_ASSERT(newest && newest->wall_us == end - 1 - i);
    }
    CU_ASSERT(!records_take_oldest(&rising) && !records_take_newest(&falling));
}

static void the_kept_records_come_in_order(void)
{
    write_records(0);
    expect_range(0, 0, 0);
    write_records(RECORDS_MAX);
    expect_range(0, 0, RECORDS_MAX);
    write_records(RECORDS_MAX + 5);
    expect_range(2, 5, RECORDS_MAX + 5);
    expect_range(9, 9, RECORDS_MAX + 5);
    expect_range(RECORDS_MAX + 9, 0, 0);
    CU_ASSERT(!cluster_record(&cluster, 4) && cluster_record(&cluster, 5));
    CU_ASSERT_PTR_NULL(cluster_record(&cluster, RECORDS_MAX + 5));
}

static const struct unit_test tests[] = {
    { "the kept records come in order", the_kept_records_come_in_order },
};
const struct unit_suite suite_records = UNIT_SUITE("records", tests);
