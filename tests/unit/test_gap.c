/* test_gap.c - which WAL the holder of a gap in the archive gives up (G8.5). */
#include "unit.h"

#include "core/node/facts/gap.h"

#define MB (UINT64_C(1) << 20)

static struct node_view view;

/* A standby has the segments from 10 to 100, of which the archive lacks those from 10 to 20. */
static struct wal_status *begin(void)
{
    struct wal_status *wal = &view.pg.wal;

    view.pg = (struct pg_status){ .state = PG_STANDBY, .end = { 100 * MB } };
    wal->known = true;
    wal->keep_bytes = -1;
    wal->room = (struct wal_room){ .total_bytes = 1000 * MB,
                                   .free_bytes = 900 * MB,
                                   .wal_bytes = 90 * MB,
                                   .segment_bytes = MB,
                                   .checkpoint_bytes = 6 * MB,
                                   .oldest = { 10 * MB },
                                   .whole_from = { 10 * MB },
                                   .redo = { 95 * MB } };
    wal->archive.mark = (struct archive_mark){ .wal = { 99 * MB }, .gap_from = { 10 * MB }, .gap_to = { 20 * MB } };
    wal->archive.held = wal->archive.searched = gap_find(&view);
    return wal;
}

static void later_wal_goes_at_the_limit(void)
{
    struct wal_status *wal = begin();

    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, 0);
    wal->room.free_bytes = 15 * MB; /* 5 MB less than the reserve */
    CU_ASSERT_EQUAL(gap_find_surplus(&view).from.at, 21 * MB);
    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, 26 * MB);
    wal->keep_bytes = 8 * MB;
    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, 92 * MB);
    wal->archive.held = (struct wal_range){ 0 }; /* the server removes its WAL itself */
    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, 0);
}

static void needed_wal_stays(void)
{
    struct wal_status *wal = begin();

    wal->keep_bytes = 0;
    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, wal->room.redo.at);
    wal->archive.mark.wal.at = 70 * MB;
    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, 70 * MB);
    wal->slots[wal->slot_count++] = (struct slot_status){ .kind = SLOT_LOGICAL, .from = { 50 * MB + 8 } };
    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, 50 * MB);
    wal->known = false;
    CU_ASSERT_EQUAL(gap_find_surplus(&view).to.at, 0);
}

static const struct unit_test tests[] = {
    { "later WAL goes at the limit", later_wal_goes_at_the_limit },
    { "needed WAL stays", needed_wal_stays },
};
const struct unit_suite suite_gap = UNIT_SUITE("gap", tests);
