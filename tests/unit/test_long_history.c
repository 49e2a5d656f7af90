/* test_long_history.c - a history with more rows than a report has room for still names each segment. */
#include "unit.h"

#include "core/node/facts/gap.h"
#include "core/node/report/wal_report.h"
#include "core/wal/history.h"
#include "core/wal/source.h"
#include "core/wal/wal_files.h"

#define MB (UINT64_C(1) << 20)
#define NEWEST 41

static struct node_view view;
static struct history_rows whole;

/* Timeline N ends in the middle of segment 2N. */
static void begin(struct buf *storage, uint32_t newest)
{
    AUTO(buf) text = { .max = MB };

    for (uint32_t no = 1; no < newest; no++)
        buf_print(&text, "%" PRIu32 "\t0/%" PRIX64 "\tno recovery target specified\n\n", no, 2 * MB * no + MB / 2);
    view.pg = (struct pg_status){ .state = PG_STANDBY, .timeline = { newest }, .end = { 2 * MB * newest } };
    view.pg.wal.room.segment_bytes = MB;
    CU_ASSERT_EQUAL(history_parse((const char *)text.bytes, text.length, view.pg.timeline, &view.pg.history, NULL), 0);
    whole = history_parse_whole((const char *)text.bytes, text.length, storage);
    view.pg.whole_history = &whole;
}

static void each_segment_has_its_timeline(void)
{
    static const uint32_t newest[] = { HISTORY_MAX + 1, HISTORY_MAX + 2, 1000 };
    AUTO(buf) storage = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(newest); i++) {
        begin(&storage, newest[i]);
        for (uint32_t segment = 1; segment < 2 * newest[i]; segment++)
            CU_ASSERT_EQUAL(wal_file_timeline(wal_file_name_segment(&view.pg, (struct lsn){ segment * MB }).text).no,
                            segment / 2 + 1);
    }
    CU_ASSERT_FALSE(wal_file_is_past_fork(&view.pg, "000000020000000000000004"));
    CU_ASSERT(wal_file_is_past_fork(&view.pg, "000000020000000000000005"));
}

static void rows_of_another_history_are_not_used(void)
{
    AUTO(buf) storage = { 0 };

    begin(&storage, NEWEST);
    view.pg.timeline.no--; /* the observer is one timeline ahead of this status */
    view.pg.history.count--;
    CU_ASSERT_EQUAL(wal_file_history(&view.pg).count, NEWEST - 2);
    view.pg.history.count--; /* this timeline has another parent than the observer's */
    CU_ASSERT_PTR_EQUAL(wal_file_history(&view.pg).rows, view.pg.history.rows);
}

static void positions_never_go_back(void)
{
    static const char text[] = "1\t0/500\tx\n# a comment\n2\t0/900\tx\n3\t0/300\tx\n";
    AUTO(buf) storage = { 0 };

    const struct history_rows rows = history_parse_whole(text, strlen(text), &storage);
    CU_ASSERT_EQUAL_FATAL(rows.count, 3);
    CU_ASSERT(rows.rows[0].end.at == 0x300 && rows.rows[1].end.at == 0x300);
    CU_ASSERT_PTR_EQUAL(history_find_row(rows, (struct lsn){ 0x300 }), rows.rows);
    CU_ASSERT_PTR_NULL(history_find_row(rows, (struct lsn){ 0x301 }));
}

static void old_segments_of_a_gap_are_held(void)
{
    AUTO(buf) storage = { 0 };
    struct wal_range held = { 0 };

    begin(&storage, NEWEST);
    view.pg.wal.archive.mark = (struct archive_mark){ .gap_from = { 3 * MB }, .gap_to = { 9 * MB } };
    gap_count_segment(&view, "000000020000000000000004", &held); /* the next timeline has all of this segment */
    CU_ASSERT_EQUAL(held.to.at, 0);
    gap_count_segment(&view, "000000030000000000000004", &held);
    CU_ASSERT(held.from.at == 4 * MB && held.to.at == 5 * MB);
}

static void a_hole_in_pg_wal_is_reported(void)
{
    static struct wal_report report;
    AUTO(buf) storage = { 0 };

    begin(&storage, NEWEST);
    view.pg.wal.known = view.pg.answering = true;
    view.pg.wal.room.oldest.at = MB;
    view.pg.wal.room.whole_from.at = 7 * MB;
    wal_report_make(&view.pg, &report);
    CU_ASSERT_EQUAL(report.whole_from.at, 7 * MB);
}

static void a_server_far_behind_its_source_is_compared(void)
{
    static struct source_question question;
    static struct source_look look;
    AUTO(buf) storage = { 0 };

    begin(&storage, 3);
    question.history = view.pg.history;
    question.end = (struct wal_point){ { 3 }, { 6 * MB } };
    begin(&storage, 3 + HISTORY_MAX);
    CU_ASSERT_FALSE(history_may_omit(&view.pg.history, question.end.timeline));
    begin(&storage, 3 + HISTORY_MAX + 1);
    CU_ASSERT(history_may_omit(&view.pg.history, question.end.timeline));
    look.history = view.pg.history;
    look.end.timeline = view.pg.timeline;
    history_reach_back(&look.history, whole, question.end.timeline);
    CU_ASSERT(history_contains(&look.history, look.end.timeline, question.end.timeline, question.end.lsn));
    struct fork fork = source_find_fork(&question, &look);
    CU_ASSERT(!fork.diverged && fork.timeline.no == 3);
    question.end.lsn.at = 7 * MB;
    fork = source_find_fork(&question, &look);
    CU_ASSERT(fork.diverged && fork.at.at == 6 * MB + MB / 2);
}

static const struct unit_test tests[] = {
    { "each segment has its timeline", each_segment_has_its_timeline },
    { "the rows of another history are not used", rows_of_another_history_are_not_used },
    { "positions never go back", positions_never_go_back },
    { "old segments of a gap are held", old_segments_of_a_gap_are_held },
    { "a hole in pg_wal is reported", a_hole_in_pg_wal_is_reported },
    { "a server far behind its source is compared", a_server_far_behind_its_source_is_compared },
};
const struct unit_suite suite_long_history = UNIT_SUITE("long_history", tests);
