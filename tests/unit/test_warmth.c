/* test_warmth.c - warming takes only spare memory and a part of the disk, and a switchover waits only where that helps.
 */
#include "core/host/warmth.h"
#include "core/log/codec.h"
#include "unit.h"

#define MB WARM_MB
#define S INT64_C(1000000)

static void leaves_memory(void)
{
    static const struct {
        uint64_t total, available, spare;
        bool has_readers;
        uint64_t capacity;
    } rows[] = {
        { 8000, 6000, 100, false, 5000 }, { 8000, 1000, 1000, false, 0 },
        { 8000, 900, 900, false, 0 },     { 128, 100, 100, false, 68 },
        { 8000, 6000, 6000, true, 2500 }, { 8000, 6000, 1500, true, 500 },
        { 8000, 6000, 100, true, 0 },     { 0, 0, 0, false, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct warm_memory memory = { rows[i].total * MB, rows[i].available * MB, rows[i].available * MB,
                                            rows[i].spare * MB, 0 };
        CU_ASSERT_EQUAL(warmth_capacity(&memory, 0, rows[i].has_readers), rows[i].capacity * MB);
    }
    /* Other groups have 4000 in active use. Only hot pages that cannot be in the own group are among these. */
    const struct warm_memory shared = { 8000 * MB, 6000 * MB, 2000 * MB, 100 * MB, 900 * MB };
    CU_ASSERT_EQUAL(warmth_capacity(&shared, 900 * MB, false), 1000 * MB);
    CU_ASSERT_EQUAL(warmth_capacity(&shared, 3900 * MB, false), 4000 * MB);
    CU_ASSERT_EQUAL(warmth_capacity(&shared, 5900 * MB, false), 5000 * MB);
}

static void takes_what_fits(void)
{
    static const struct {
        struct warm_count count;
        uint64_t capacity;
        struct warm_quota quota;
    } rows[] = {
        { { { 0, 50, 30, 20 }, { 0 } }, 500, { { 0 }, { 0, 50, 30, 20 } } },
        { { { 0, 50, 30, 20 }, { 0, 50, 30, 20 } }, 500, { { 0, 50, 30, 20 }, { 0 } } },
        { { { 0, 50, 30, 20 }, { 0 } }, 60, { { 0 }, { 0, 10, 30, 20 } } },
        { { { 0, 50, 30, 20 }, { 0 } }, 0, { { 0 }, { 0 } } },
        /* It is full: only the most used pages displace others, and only if all of them fit. */
        { { { 0, 500, 30, 20 }, { 0, 60, 0, 20 } }, 80, { { 0, 60, 0, 20 }, { 0 } } },
        { { { 0, 500, 30, 20 }, { 0, 80, 0, 0 } }, 80, { { 0, 60, 0, 0 }, { 0, 0, 0, 20 } } },
        { { { 0, 500, 30, 200 }, { 0, 50, 0, 30 } }, 80, { { 0, 50, 0, 30 }, { 0 } } },
        { { { 0, 500, 30, 200 }, { 0 } }, 80, { { 0 }, { 0, 0, 0, 80 } } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct warm_quota quota = warmth_share(&rows[i].count, rows[i].capacity);
        CU_ASSERT(memcmp(&quota, &rows[i].quota, sizeof quota) == 0);
    }
}

static void leaves_the_disk(void)
{
    CU_ASSERT_EQUAL(warmth_pause_us(PACE_USUAL, 8, 65536, 1000), 7000);
    CU_ASSERT_EQUAL(warmth_pause_us(PACE_USUAL, 2, MB, 1000), 24000);
    CU_ASSERT_EQUAL(warmth_pause_us(PACE_USUAL, 2, MB, 50000), 150000);
    CU_ASSERT_EQUAL(warmth_pause_us(PACE_HURRIED, 2, MB, 50000), 50000);
    CU_ASSERT_EQUAL(warmth_pause_us(PACE_BESIDE_READERS, 2, MB, 1000), 199000);
    CU_ASSERT_EQUAL(warmth_pause_us(PACE_BESIDE_READERS, 2, MB, 50000), 1200000);
    CU_ASSERT_EQUAL(warmth_pause_us(PACE_BESIDE_READERS, 2, MB, 60 * S), 5 * S);
}

/* Returns the seconds until the next round. */
static int64_t play(struct warm_schedule *schedule, struct warm_round round)
{
    warmth_schedule(schedule, &round, 0, 2, S);
    CU_ASSERT(warmth_is_due(schedule, 0, schedule->due_us) && !warmth_is_due(schedule, 0, schedule->due_us - 1));
    return (schedule->due_us - S) / S;
}

static void rests_when_warm(void)
{
    static const int64_t busy_s[] = { 5, 10, 20, 40, 60, 60 };
    static const int64_t idle_s[] = { 120, 240, 300, 300 };
    struct warm_round round = { WARM_DONE, true, .hot_bytes = 900 * MB, .warm_bytes = 900 * MB };
    struct warm_schedule schedule = { 0 };

    CU_ASSERT(warmth_is_due(&schedule, 0, S));
    for (size_t i = 0; i < ARRAY_LEN(busy_s); i++)
        CU_ASSERT_EQUAL(play(&schedule, round), busy_s[i]);
    CU_ASSERT_FALSE(warmth_is_due(&schedule, 900 * MB, 30 * S));
    round.busy = false;
    for (size_t i = 0; i < ARRAY_LEN(idle_s); i++)
        CU_ASSERT_EQUAL(play(&schedule, round), idle_s[i]);
    CU_ASSERT(warmth_is_due(&schedule, 32 * MB, 6 * S));
    round.read_bytes = 30 * MB;
    CU_ASSERT_EQUAL(play(&schedule, round), 5);
    round.own_us = S;
    CU_ASSERT_EQUAL(play(&schedule, round), 250);
    round.primary_us = round.refresh_us = S;
    CU_ASSERT_EQUAL(play(&schedule, round), 500);
    CU_ASSERT_EQUAL(schedule.refresh_us, 401 * S);
}

static void small_data_waits_for_wal(void)
{
    struct warm_schedule schedule = { 0 };

    CU_ASSERT_EQUAL(play(&schedule, (struct warm_round){ .state = WARM_SMALL }), 3600);
    CU_ASSERT_FALSE(warmth_is_due(&schedule, 31 * MB, 100 * S));
    CU_ASSERT_FALSE(warmth_is_due(&schedule, 32 * MB, 2 * S));
    CU_ASSERT(warmth_is_due(&schedule, 32 * MB, 100 * S));
    CU_ASSERT_EQUAL(play(&schedule, (struct warm_round){ .state = WARM_FAILED }), 5);
}

static void gives_up_a_chase(void)
{
    struct warm_round round = { WARM_READING, true, 9000 * MB, 2000 * MB, .read_bytes = 2000 * MB };
    struct warm_schedule schedule = { 0 };

    CU_ASSERT_EQUAL(play(&schedule, round), 0);
    round.warm_bytes = 4000 * MB;
    CU_ASSERT_EQUAL(play(&schedule, round), 0);
    round.warm_bytes = 4100 * MB;
    CU_ASSERT_EQUAL(play(&schedule, round), 300);
}

static void follows_a_primary_that_fills_its_cache(void)
{
    struct warm_round round = { WARM_READING, true, 3000 * MB, .read_bytes = 500 * MB };
    struct warm_schedule schedule = { 0 };

    for (int i = 0; i < 4; i++) {
        round.hot_bytes += 2000 * MB;
        round.warm_bytes += round.read_bytes;
        CU_ASSERT_EQUAL(play(&schedule, round), 0);
    }
}

static void waits_only_for_a_cold_target(void)
{
    static const struct {
        struct warm_report target;
        enum warm_verdict first, after_3_s, after_11_s;
    } rows[] = {
        { { .state = WARM_OFF }, WARM_GO, WARM_GO, WARM_GO },
        { { .state = WARM_SMALL }, WARM_GO, WARM_GO, WARM_GO },
        { { .state = WARM_FAILED }, WARM_GO, WARM_GO, WARM_GO },
        { { .state = WARM_YIELDS }, WARM_GO, WARM_GO, WARM_GO },
        { { .state = WARM_UNKNOWN }, WARM_ASK, WARM_GO, WARM_GO },
        { { WARM_DONE, 100, 0, true, false, 0 }, WARM_ASK, WARM_GO, WARM_GO },
        { { WARM_UNKNOWN, 0, 0, false, true, 0 }, WARM_GO, WARM_GO, WARM_GO },
        { { WARM_UNKNOWN, 0, 0, true, true, 0 }, WARM_ASK, WARM_ASK, WARM_GO },
        { { WARM_READING, 10, 900, true, true, 0 }, WARM_WAIT, WARM_WAIT, WARM_LATE },
        { { WARM_READING, 10, 900, true, false, 0 }, WARM_WAIT, WARM_WAIT, WARM_LATE },
        { { WARM_READING, 10, 900, false, true, 0 }, WARM_GO, WARM_GO, WARM_GO },
        { { WARM_READING, 98, 900, true, true, 0 }, WARM_GO, WARM_GO, WARM_GO },
        { { WARM_READING, 10, 15, true, true, 0 }, WARM_GO, WARM_GO, WARM_GO },
        { { WARM_FULL, 10, 0, true, true, 0 }, WARM_GO, WARM_GO, WARM_GO },
    };
    const struct warm_report primary = { .state = WARM_UNKNOWN };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct warm_wait wait = { 0 };
        CU_ASSERT_EQUAL(warmth_judge(&wait, &primary, &rows[i].target, 0, S), WARM_GO);
        CU_ASSERT_EQUAL(warmth_judge(&wait, &(struct warm_report){ 0 }, &rows[i].target, 60 * S, S), WARM_GO);
        CU_ASSERT_EQUAL(warmth_judge(&wait, &primary, &rows[i].target, 60 * S, S), rows[i].first);
        CU_ASSERT_EQUAL(warmth_judge(&wait, &primary, &rows[i].target, 60 * S, 4 * S), rows[i].after_3_s);
        CU_ASSERT_EQUAL(warmth_judge(&wait, &primary, &rows[i].target, 60 * S, 12 * S), rows[i].after_11_s);
    }
    struct warm_report target = { WARM_READING, 10, 900, true, true, 0 };
    struct warm_wait wait = { 0 };
    for (int64_t second = 1; second <= 61; second++, target.due_mb--)
        CU_ASSERT_EQUAL(warmth_judge(&wait, &primary, &target, 60 * S, second * S),
                        second < 61 ? WARM_WAIT : WARM_LATE);
}

static void travels_in_spare_bits(void)
{
    static struct message sent = { .kind = MESSAGE_REPORT, .format = FORMAT_OPERABLE };
    static struct message got;
    AUTO(buf) without = { .max = MESSAGE_BYTES_MAX };
    AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

    sent.report.common = (struct common_report){ .named = 0x15, .with_value = 0x11 };
    message_encode(&sent, &without);
    sent.report.warm = (struct warm_report){ WARM_READING, 100, WARM_DUE_MB_MAX, false, true, MEMBERS_MAX };
    message_encode(&sent, &bytes);
    CU_ASSERT_EQUAL(bytes.length, without.length);
    CU_ASSERT_EQUAL_FATAL(message_decode(bytes.bytes, bytes.length, &got, NULL), 0);
    const struct warm_report *warm = &got.report.warm;
    CU_ASSERT(got.report.common.named == 0x15 && got.report.common.with_value == 0x11);
    CU_ASSERT(warm->state == WARM_READING && warm->percent == 100 && warm->due_mb == WARM_DUE_MB_MAX);
    CU_ASSERT(!warm->busy && warm->hurried && warm->awaits == MEMBERS_MAX);
}

static const struct unit_test tests[] = {
    { "a reserve of memory stays, and so do the pages of readers", leaves_memory },
    { "a standby with less memory takes the most used pages, and then stops", takes_what_fits },
    { "reads take a part of the disk", leaves_the_disk },
    { "rounds become rare while nothing is missing, and when they cost much", rests_when_warm },
    { "small data is looked at again after new WAL", small_data_waits_for_wal },
    { "rounds pause if the hot pages move as fast as they are read", gives_up_a_chase },
    { "rounds go on while the primary only adds pages", follows_a_primary_that_fills_its_cache },
    { "a switchover waits only for a cold target that makes progress", waits_only_for_a_cold_target },
    { "the state needs no new format of reports", travels_in_spare_bits },
};

const struct unit_suite suite_warmth = UNIT_SUITE("warmth", tests);
