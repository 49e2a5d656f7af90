/* test_lost_notes.c - files that have no note in archive_status, after a crash or for a harmless reason. G8.1. */
#include "unit.h"

#include "wal_bench.h"

static void a_segment_that_lost_its_note_is_archived(void)
{
    begin_care("steps-unnoted", (struct archive_mark){ .timeline = { 5 }, .wal = { 32 * MB } });
    pg->end.at = 37 * MB + 500;
    put_segment(33, NOTE_DONE); /* 32 was archived and removed */
    put_segment(34, NOTE_DOUBTED);
    put_segment(35, NOTE_NONE);
    put_segment(36, NOTE_DONE);
    put_segment(37, NOTE_NONE); /* the server still writes this one */
    turn();
    CU_ASSERT_EQUAL(pg->wal.archive.mark.wal.at, 35 * MB);
    CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, name_of(35), NOTE_READY, NOTE_DONE, NULL), 0);
    turn();
    CU_ASSERT_EQUAL(pg->wal.archive.mark.wal.at, 37 * MB);
    for (uint64_t segment = 32; segment <= 37; segment++)
        CU_ASSERT(!look(name_of(segment)).notes[NOTE_READY]);
}

static void a_history_that_lost_its_note_is_archived(void)
{
    begin_care("steps-unnoted-history",
               (struct archive_mark){ .timeline = { 5 }, .histories = { 4 }, .wal = { 32 * MB } });
    CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, "00000005.history", NOTE_DONE, NOTE_NONE, NULL), 0);
    turn();
    CU_ASSERT_EQUAL(pg->wal.archive.mark.histories.no, 4);
    CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, "00000005.history", NOTE_READY, NOTE_DONE, NULL), 0);
    turn();
    CU_ASSERT_EQUAL(pg->wal.archive.mark.histories.no, 5);
}

static void wal_from_before_archiving_holds_no_mark_back(void)
{
    for (int known = 0; known <= 1; known++) {
        begin_care(known ? "steps-off" : "steps-unknown",
                   (struct archive_mark){ .timeline = { 5 }, .wal = { 32 * MB } });
        for (uint64_t segment = 32; segment <= 41; segment++)
            put_segment(segment, NOTE_NONE);
        pg->wal.known = known;
        pg->wal.archive.mode = ARCHIVE_OFF;
        pg->end.at = 40 * MB + 500;
        turn();
        CU_ASSERT_EQUAL(manager.wal_care.saved.no, known ? 5 : 0);
        manager.wal_care = (struct wal_care){ 0 }; /* the host reboots */
        pg->wal.archive.mode = ARCHIVE_ON;
        turn();
        pg->end.at += MB;
        turn();
        const uint64_t first = known ? 40 : 32;
        const uint64_t end = known ? 41 : 32 + CARE_READY_MAX;
        CU_ASSERT_EQUAL(pg->wal.archive.mark.wal.at, first * MB);
        for (uint64_t segment = 32; segment <= 41; segment++)
            CU_ASSERT_EQUAL(look(name_of(segment)).notes[NOTE_READY], segment >= first && segment < end);
    }
}

/* An operator turns archiving off for a bulk load, whose first segments are removed before it is turned on again. */
static void a_time_without_archiving_is_no_gap(void)
{
    for (uint32_t timeline = 1; timeline <= 5; timeline += 4) {
        begin_care(timeline == 1 ? "steps-load-first" : "steps-load-later",
                   (struct archive_mark){ .timeline = { timeline }, .wal = { 32 * MB } });
        pg->timeline.no = timeline;
        pg->history.count = timeline == 1 ? 0 : pg->history.count;
        pg->wal.known = pg->wal.archive.own = true;
        pg->wal.archive.mode = ARCHIVE_OFF;
        turn();
        pg->wal.room.oldest.at = pg->wal.room.redo.at = 40 * MB;
        pg->end.at = 40 * MB + 500;
        pg->wal.archive.mode = ARCHIVE_ON;
        turn();
        turn();
        CU_ASSERT(pg->wal.archive.own && pg->wal.archive.mark.wal.at == 40 * MB);
        CU_ASSERT_EQUAL(pg->wal.archive.mark.gap_to.at, 0);
    }
}

static void a_primary_that_is_elected_again_renews_its_notes(void)
{
    begin_care("steps-again", (struct archive_mark){ .timeline = { 4 }, .histories = { 4 }, .wal = { 31 * MB } });
    pg->wal.known = pg->wal.archive.own = true;
    put_segment(31, NOTE_NONE);
    turn();
    turn();
    CU_ASSERT(look(name_of(31)).notes[NOTE_READY] && pg->wal.archive.mark.wal.at == 31 * MB);
}

static void segments_copied_beside_a_gap_are_not_offered(void)
{
    begin_care(
        "steps-beside",
        (struct archive_mark){ .timeline = { 5 }, .wal = { 32 * MB }, .gap_from = { 25 * MB }, .gap_to = { 26 * MB } });
    put_segment(25, NOTE_NONE);
    put_segment(26, NOTE_NONE);
    turn();
    CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, name_of(25), NOTE_READY, NOTE_DONE, NULL), 0);
    turn();
    CU_ASSERT(!look(name_of(26)).notes[NOTE_READY] && pg->wal.archive.mark.wal.at == 32 * MB);
}

static const struct unit_test tests[] = {
    { "a segment that lost its note is archived", a_segment_that_lost_its_note_is_archived },
    { "a history that lost its note is archived", a_history_that_lost_its_note_is_archived },
    { "WAL from before archiving holds no mark back", wal_from_before_archiving_holds_no_mark_back },
    { "a time without archiving is no gap", a_time_without_archiving_is_no_gap },
    { "a primary that is elected again renews its notes", a_primary_that_is_elected_again_renews_its_notes },
    { "segments copied beside a gap are not offered", segments_copied_beside_a_gap_are_not_offered },
};

const struct unit_suite suite_lost_notes = UNIT_SUITE("lost_notes", tests);
