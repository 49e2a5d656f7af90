/* test_archive.c - what a new primary owes the archive, and how a file that is there is told from an archive that is
 * down. */
#include "unit.h"

#include "core/wal/archive.h"

#define SEGMENT (UINT64_C(16) << 20)
#define SECOND INT64_C(1000000)

/* On timeline 5, which left timeline 3 in segment 20. pg_wal begins with segment 8. */
static struct pg_status *promoted(struct archive_mark mark, bool own)
{
    static struct pg_status pg;

    pg = (struct pg_status){ .state = PG_PRIMARY, .timeline = { 5 } };
    pg.history = (struct history){ 2, { { { 1 }, { 3 * SEGMENT }, 0 }, { { 3 }, { 20 * SEGMENT + 100 }, 0 } } };
    pg.wal.room = (struct wal_room){ .segment_bytes = SEGMENT, .oldest = { 8 * SEGMENT } };
    pg.wal.archive = (struct archive_status){ .mode = ARCHIVE_ON, .mark = mark, .own = own };
    return &pg;
}

static void a_new_primary_owes_what_the_last_one_has_left(void)
{
    struct archive_mark mark = { .timeline = { 3 }, .histories = { 1 }, .wal = { 12 * SEGMENT } };
    struct archive_debt debt = archive_find_debt(promoted(mark, false));

    CU_ASSERT_TRUE(archive_is_unclaimed(promoted(mark, false)));
    CU_ASSERT(debt.from.at == 12 * SEGMENT && debt.to.at == 20 * SEGMENT && debt.certain);
    CU_ASSERT(debt.histories.no == 1 && debt.trusted.no == 0);
    CU_ASSERT(debt.mark.timeline.no == 5 && debt.mark.wal.at == 12 * SEGMENT);
    CU_ASSERT_FALSE(archive_is_unclaimed(promoted(debt.mark, true)));

    mark.wal.at = 23 * SEGMENT; /* the last primary has archived WAL that the cluster has lost */
    debt = archive_find_debt(promoted(mark, false));
    CU_ASSERT(debt.from.at == debt.to.at && debt.mark.wal.at == 20 * SEGMENT);
}

static void a_primary_that_is_elected_again_keeps_its_notes(void)
{
    struct archive_mark mark = { .timeline = { 3 }, .histories = { 3 }, .wal = { 2 * SEGMENT } };
    struct archive_debt debt = archive_find_debt(promoted(mark, true));

    CU_ASSERT(debt.from.at == debt.to.at && debt.mark.wal.at == 2 * SEGMENT && debt.histories.no == 3);
    CU_ASSERT(archive_owes_history(&debt, &(struct wal_file){ .name = "00000004.history", .notes[NOTE_DONE] = true }));
    mark.timeline.no = 1; /* it was a standby since */
    CU_ASSERT_EQUAL(archive_find_debt(promoted(mark, true)).from.at, 2 * SEGMENT);
}

static void without_a_mark_all_old_wal_is_offered(void)
{
    struct archive_debt debt = archive_find_debt(promoted((struct archive_mark){ 0 }, false));

    CU_ASSERT(debt.from.at == 8 * SEGMENT && debt.to.at == 20 * SEGMENT && !debt.certain && debt.histories.no == 3);
}

static void nothing_of_an_earlier_generation_is_owed(void)
{
    struct archive_debt debt = archive_find_debt(promoted((struct archive_mark){ 0 }, false));

    archive_limit_debt(&debt, (struct timeline){ 0 }, (struct lsn){ 0 }, SEGMENT);
    CU_ASSERT(debt.from.at == 8 * SEGMENT && debt.histories.no == 3);
    archive_limit_debt(&debt, (struct timeline){ 4 }, (struct lsn){ 20 * SEGMENT + 100 }, SEGMENT);
    CU_ASSERT(debt.from.at == debt.to.at && debt.mark.wal.at == 20 * SEGMENT);
    CU_ASSERT(debt.histories.no == 4 && debt.mark.histories.no == 4);
}

static void a_gap_covers_all_missing_segments(void)
{
    struct archive_mark mark = { .timeline = { 3 }, .wal = { 12 * SEGMENT } };

    archive_note_gap(&mark, (struct lsn){ 6 * SEGMENT }, SEGMENT);
    archive_note_gap(&mark, (struct lsn){ 4 * SEGMENT }, SEGMENT);
    mark = archive_find_debt(promoted(mark, false)).mark;
    CU_ASSERT(mark.gap_from.at == 4 * SEGMENT && mark.gap_to.at == 7 * SEGMENT);
}

static void what_a_new_primary_has_of_a_gap_is_owed(void)
{
    const struct archive_mark mark = {
        .timeline = { 3 }, .wal = { 15 * SEGMENT }, .gap_from = { 6 * SEGMENT }, .gap_to = { 10 * SEGMENT }
    };
    struct archive_debt debt = archive_find_debt(promoted(mark, false));

    CU_ASSERT_EQUAL(debt.from.at, 8 * SEGMENT);
    archive_pass_segment(&debt, SEGMENT);
    CU_ASSERT_EQUAL(debt.from.at, 9 * SEGMENT);
    archive_pass_segment(&debt, SEGMENT);
    CU_ASSERT_EQUAL(debt.from.at, 15 * SEGMENT);
}

/* An archiver with one file of an earlier timeline. */
struct played {
    struct archive_rounds rounds;
    struct archiver_look look;
    int64_t now_us;
    unsigned offers;
    bool given_up;
};

static struct played played_begin(void)
{
    return (struct played){ .look = { .archived = 900, .failures = 70, .waiting = 1, .owed = 1 }, .now_us = SECOND };
}

/* The file is refused once a second. Each `every` seconds the archive takes another file, if it is not held up. */
static void play(struct played *played, unsigned seconds, unsigned every, bool segments)
{
    struct archiver_look *look = &played->look;

    for (unsigned i = 1; i <= seconds && !played->given_up; i++, played->now_us += SECOND) {
        look->failed_is_owed = look->owed > 0;
        look->failures += look->owed;
        look->archived += look->owed == 0 && every != 0 && i % every == 0;
        look->took_segment = segments;
        enum archive_step step = archive_next(&played->rounds, look, played->now_us);
        if (step != ARCHIVE_WAIT) {
            look->waiting = look->owed = step == ARCHIVE_OFFER_AGAIN;
            look->aside = step == ARCHIVE_PUT_ASIDE;
        }
        played->offers += step == ARCHIVE_OFFER_AGAIN;
        played->given_up = step == ARCHIVE_GIVE_UP;
    }
}

static void a_file_that_is_there_holds_nothing_up(void)
{
    struct played played = played_begin();

    play(&played, 4, 0, true);
    CU_ASSERT(played.look.aside == 1 && !played.given_up);
    play(&played, 20, 1, true);
    CU_ASSERT(played.given_up && played.offers == 2);
}

static void nothing_is_given_up_while_the_archive_is_down(void)
{
    struct played played = played_begin();

    play(&played, 3600, 0, true);
    CU_ASSERT(!played.given_up && played.offers > 50 && played.offers < 70);
    play(&played, 3600, 7, false); /* its disk has room for small files only */
    CU_ASSERT_FALSE(played.given_up);
}

static void an_archiver_stalls_while_files_wait_in_vain(void)
{
    struct archive_rounds rounds = { 0 };
    struct archiver_look look = { .archived = 5, .waiting = 9 };

    (void)archive_next(&rounds, &look, SECOND);
    look.failures = 30; /* at a file of its own timeline */
    CU_ASSERT_EQUAL(archive_next(&rounds, &look, 2 * SECOND), ARCHIVE_WAIT);
    CU_ASSERT_EQUAL(rounds.stalled_since_us, SECOND);
    look.archived++;
    (void)archive_next(&rounds, &look, 3 * SECOND);
    CU_ASSERT_EQUAL(rounds.stalled_since_us, 0);
}

static const struct unit_test tests[] = {
    { "a new primary owes what the last one has left", a_new_primary_owes_what_the_last_one_has_left },
    { "a primary that is elected again keeps its notes", a_primary_that_is_elected_again_keeps_its_notes },
    { "without a mark all old WAL is offered", without_a_mark_all_old_wal_is_offered },
    { "nothing of an earlier generation is owed", nothing_of_an_earlier_generation_is_owed },
    { "a gap covers all missing segments", a_gap_covers_all_missing_segments },
    { "what a new primary has of a gap is owed", what_a_new_primary_has_of_a_gap_is_owed },
    { "a file that is there holds nothing up", a_file_that_is_there_holds_nothing_up },
    { "nothing is given up while the archive is down", nothing_is_given_up_while_the_archive_is_down },
    { "an archiver stalls while files wait in vain", an_archiver_stalls_while_files_wait_in_vain },
};

const struct unit_suite suite_archive = UNIT_SUITE("archive", tests);
