/* test_data_loss.c - the gate before a copy is given up, and which differences of a page are a loss. */
#include "core/data/data_loss.h"
#include "unit.h"

static void only_a_comparison_or_its_code_opens_the_gate(void)
{
    const struct data_loss none = { .state = LOSS_NONE };
    const struct data_loss unexamined = { .state = LOSS_UNEXAMINED, .code = 7 };
    const struct data_loss found = { .state = LOSS_FOUND, .code = 7 };
    const struct data_loss unknown = { .state = LOSS_UNKNOWN, .code = 7 };

    CU_ASSERT(data_loss_permits(&none, 0) && data_loss_permits(&none, 8));
    CU_ASSERT(!data_loss_permits(&found, 0) && !data_loss_permits(&found, 8) && data_loss_permits(&found, 7));
    CU_ASSERT(!data_loss_permits(&unknown, 0) && data_loss_permits(&unknown, 7));
    CU_ASSERT(!data_loss_permits(&unexamined, 7) && data_loss_permits(&unexamined, LOSS_ANY));
    CU_ASSERT(!data_loss_permits(&(struct data_loss){ .state = LOSS_FOUND }, 0));
}

static struct data_loss add_up(struct data_loss first, struct data_loss second)
{
    struct data_loss sum = { .state = LOSS_NONE };

    data_loss_add(&sum, &first);
    data_loss_add(&sum, &second);
    return sum;
}

static void the_code_stands_for_all_directories(void)
{
    const struct data_loss none = { .state = LOSS_NONE };
    const struct data_loss found = { LOSS_FOUND, data_loss_make_code(1, 2), "found" };
    const struct data_loss unknown = { LOSS_UNKNOWN, LOSS_ANY - 1, "unknown" };
    const struct data_loss other = { LOSS_FOUND, data_loss_make_code(2, 2), "other" };

    CU_ASSERT(add_up(none, none).state == LOSS_NONE && add_up(none, none).code == 0);
    CU_ASSERT(add_up(none, found).code == found.code && add_up(found, none).code == found.code);
    CU_ASSERT(add_up(found, other).code == add_up(other, found).code && add_up(found, other).code != found.code);
    CU_ASSERT_STRING_EQUAL(add_up(found, other).text, "found");
    CU_ASSERT_STRING_EQUAL(add_up(unknown, found).text, "found");
    CU_ASSERT_STRING_EQUAL(add_up(found, unknown).text, "found");
    CU_ASSERT(add_up(unknown, unknown).code != LOSS_ANY && data_loss_make_code(0, 0) != 0);
    CU_ASSERT_STRING_EQUAL(data_loss_code_text(0xbeef).text, "0000beef");
}

#define JUDGED(verdict, what, keeper, ...)                                                                             \
    CU_ASSERT_EQUAL(                                                                                                   \
        data_loss_judge_page(&(struct page_evidence){ .holds = HOLDS_##what, .kept = KEPT_##keeper, __VA_ARGS__ }),    \
        PAGE_##verdict)
#define PRESENT .entry = ENTRY_PRESENT
#define WAL PRESENT, .whole_wal = true

static void the_wal_has_to_give_a_reason(void)
{
    JUDGED(SURVIVES, NOTHING, NO_FILE, WAL);
    JUDGED(IS_LOST, UNSURE, NO_FILE, WAL);
    JUDGED(IS_LOST, ROWS, CUT_OFF, WAL, .vacuumed = true);
    JUDGED(IS_LOST, ROWS, CUT_OFF, WAL, .changed = true, .unwritten = true);
    JUDGED(IS_LOST, ROWS, CUT_OFF, WAL, .truncated = true); /* VACUUM has cut off pages that damage had zeroed */
    JUDGED(SURVIVES, ROWS, CUT_OFF, WAL, .truncated = true, .changed = true);
    JUDGED(SURVIVES, ENTRIES, CUT_OFF, WAL, .truncated = true);
    JUDGED(IS_LOST, ENTRIES, CUT_OFF, WAL);
    JUDGED(SURVIVES, UNSURE, CUT_OFF, WAL);
    JUDGED(IS_LOST, ROWS, ZEROES, WAL, .vacuumed = true, .near_end = true);
    JUDGED(SURVIVES, ROWS, ZEROES, WAL, .unwritten = true);
    JUDGED(SURVIVES, ROWS, ROWS_REMOVED, WAL, .doubted = true);
    JUDGED(IS_LOST, ROWS, ROWS_REMOVED, WAL, .begun_anew = true);
    JUDGED(IS_LOST, ROWS, SOUND, WAL, .begun_anew = true);
    JUDGED(SURVIVES, ENTRIES, SOUND, WAL, .begun_anew = true);
    JUDGED(SURVIVES, ROWS, ROWS_REMOVED, PRESENT, .begun_anew = true);
}

static void a_damaged_page_counts_unless_it_will_be_written(void)
{
    JUDGED(IS_LOST, UNSURE, INVALID, WAL, .changed = true);
    JUDGED(SURVIVES, ROWS, INVALID, WAL, .unwritten = true);
    JUDGED(IS_LOST, ROWS, WITHOUT_ROWS, PRESENT, .vacuumed = true, .near_end = true, .in_place = true);
    JUDGED(SURVIVES, ROWS, WITHOUT_ROWS, WAL, .unwritten = true);
    JUDGED(IS_LOST, ROWS, ROWS_DIFFERENT, WAL, .unwritten = true);
    JUDGED(SURVIVES, ROWS, ROWS_DIFFERENT, WAL, .in_place = true);
}

static void without_the_wal_the_catalog_decides(void)
{
    JUDGED(NEEDS_CATALOG, ROWS, NO_FILE, .entry = ENTRY_UNASKED);
    JUDGED(SURVIVES, ROWS, SOUND, .entry = ENTRY_UNASKED);
    JUDGED(SURVIVES, ROWS, NO_FILE, .entry = ENTRY_DROPPED);
    JUDGED(IS_LOST, UNSURE, CUT_OFF, .entry = ENTRY_UNREADABLE);
    JUDGED(SURVIVES, ROWS, CUT_OFF, PRESENT, .truncated = true);
    JUDGED(SURVIVES, ROWS, CUT_OFF, PRESENT, .vacuumed = true);
    JUDGED(IS_LOST, ROWS, CUT_OFF, PRESENT);
    JUDGED(IS_LOST, ROWS, CUT_OFF, PRESENT, .vacuumed = true, .counted = true);
    JUDGED(IS_LOST, ROWS, CUT_OFF, PRESENT, .vacuumed = true, .doubted = true);
    JUDGED(SURVIVES, UNSURE, CUT_OFF, PRESENT);
    JUDGED(IS_LOST, UNSURE, CUT_OFF, PRESENT, .counted = true);
    JUDGED(SURVIVES, UNSURE, ZEROES, PRESENT);
    JUDGED(SURVIVES, ROWS, ZEROES, PRESENT, .vacuumed = true, .near_end = true);
    JUDGED(IS_LOST, ROWS, ZEROES, PRESENT, .vacuumed = true);
    JUDGED(IS_LOST, ROWS, ZEROES, PRESENT, .near_end = true);
    JUDGED(SURVIVES, ROWS, ROWS_REMOVED, PRESENT);
    JUDGED(IS_LOST, ROWS, ROWS_REMOVED, PRESENT, .doubted = true);
}

static const struct unit_test tests[] = {
    { "only a comparison or its code opens the gate", only_a_comparison_or_its_code_opens_the_gate },
    { "the code stands for all directories", the_code_stands_for_all_directories },
    { "the WAL has to give a reason", the_wal_has_to_give_a_reason },
    { "a damaged page counts unless it will be written", a_damaged_page_counts_unless_it_will_be_written },
    { "without the WAL the catalog decides", without_the_wal_the_catalog_decides },
};
const struct unit_suite suite_data_loss = UNIT_SUITE("data_loss", tests);
