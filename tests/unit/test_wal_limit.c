/* test_wal_limit.c - WAL is kept while there is room, and given up before there is none. */
#include "unit.h"

#include "core/wal/wal_limit.h"

#define MB (UINT64_C(1) << 20)
#define GB (1024 * MB)

/* The WAL begins at 100 GB, and its last 32 MB are the server's own. */
static struct wal_room room_of(uint64_t total, uint64_t others, uint64_t wal, uint64_t max_wal_size)
{
    return (struct wal_room){
        .total_bytes = total,
        .free_bytes = total - others - wal,
        .wal_bytes = wal,
        .segment_bytes = 16 * MB,
        .checkpoint_bytes = max_wal_size,
        .oldest = { 100 * GB },
        .redo = { 100 * GB + wal - 32 * MB },
    };
}

static struct lsn end_of(const struct wal_room *room)
{
    return (struct lsn){ room->oldest.at + room->wal_bytes };
}

static void the_limit_is_the_room_less_a_reserve(void)
{
    static const struct {
        uint64_t total, others, max_wal_size, limit;
    } rows[] = {
        { 400 * MB, 0, 64 * MB, 300 * MB },              /* a quarter of a small disk stays free */
        { 1000 * GB, 900 * GB, GB, 98 * GB - 128 * MB }, /* of a large one, what checkpoints need */
        { 1000 * GB, 999 * GB, GB, GB },                 /* never less than the server keeps anyway */
        { 400 * MB, 300 * MB, GB, 100 * MB },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        for (uint64_t wal = 32 * MB; wal <= 96 * MB; wal += 64 * MB) {
            struct wal_room room = room_of(rows[i].total, rows[i].others, wal, rows[i].max_wal_size);
            CU_ASSERT_EQUAL(wal_limit(&room), rows[i].limit);
        }
    }
    CU_ASSERT_EQUAL(wal_limit(&(struct wal_room){ 0 }), UINT64_MAX);
    CU_ASSERT_EQUAL(wal_limit_setting(&(struct wal_room){ 0 }, -1), 0);
}

static void only_a_slot_that_frees_room_is_given_up(void)
{
    struct wal_room room = room_of(400 * MB, 0, 288 * MB, 64 * MB);

    CU_ASSERT_FALSE(wal_limit_is_passed(&room, room.oldest, end_of(&room)));
    CU_ASSERT_TRUE(wal_limit_is_near(&room));
    room = room_of(400 * MB, 0, 320 * MB, 64 * MB);
    CU_ASSERT_TRUE(wal_limit_is_passed(&room, room.oldest, end_of(&room)));
    CU_ASSERT_FALSE(wal_limit_is_passed(&room, (struct lsn){ room.oldest.at + 32 * MB }, end_of(&room)));
    CU_ASSERT_FALSE(wal_limit_is_passed(&room, (struct lsn){ 0 }, end_of(&room)));
    room.redo = room.oldest; /* a delayed standby needs it all */
    CU_ASSERT_FALSE(wal_limit_is_passed(&room, room.oldest, end_of(&room)));
}

static void the_setting_changes_seldom(void)
{
    struct wal_room room = room_of(1000 * GB, 500 * GB, GB, GB);
    uint64_t first = wal_limit_setting(&room, -1);

    CU_ASSERT(first < wal_limit(&room) && first > 450 * GB && first % MB == 0);
    room.free_bytes -= 10 * GB;
    CU_ASSERT_EQUAL(wal_limit_setting(&room, (int64_t)first), first);
    room.free_bytes -= 30 * GB;
    CU_ASSERT(wal_limit_setting(&room, (int64_t)first) < wal_limit(&room));
    room.free_bytes += 200 * GB;
    CU_ASSERT(wal_limit_setting(&room, (int64_t)first) > first);
}

static void a_full_disk_loses_only_wal_beyond_the_limit(void)
{
    struct wal_room room = room_of(400 * MB, 0, 352 * MB, 64 * MB);

    CU_ASSERT_EQUAL(wal_limit_rescue(&room, end_of(&room)).at, 0); /* the server can help itself */
    room = room_of(400 * MB, 0, 400 * MB, 64 * MB);
    CU_ASSERT_EQUAL(wal_limit_rescue(&room, end_of(&room)).at, room.oldest.at + 96 * MB);
    room.whole_from.at = room.oldest.at + 64 * MB; /* what lies before may be doubted, and then frees nothing */
    CU_ASSERT_EQUAL(wal_limit_rescue(&room, end_of(&room)).at, room.whole_from.at + 96 * MB);
    room.redo.at = room.oldest.at + 40 * MB;
    CU_ASSERT_EQUAL(wal_limit_rescue(&room, end_of(&room)).at, room.oldest.at + 32 * MB);
    room = room_of(400 * MB, 336 * MB, 64 * MB, 64 * MB); /* tables have filled it */
    CU_ASSERT_EQUAL(wal_limit_rescue(&room, end_of(&room)).at, 0);
}

static const struct unit_test tests[] = {
    { "the limit is the room less a reserve", the_limit_is_the_room_less_a_reserve },
    { "only a slot that frees room is given up", only_a_slot_that_frees_room_is_given_up },
    { "the setting changes seldom", the_setting_changes_seldom },
    { "a full disk loses only WAL beyond the limit", a_full_disk_loses_only_wal_beyond_the_limit },
};

const struct unit_suite suite_wal_limit = UNIT_SUITE("wal_limit", tests);
