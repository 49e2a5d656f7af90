/* test_wal_steps.c - the plan for pg_wal and the archive, carried out on real files. G8. */
#include "unit.h"

#include "wal_bench.h"

/* A spare copy is made in the background, and counts only once a later turn has seen it. */
static void turn_until_copied(void)
{
    turn();
    CU_ASSERT_FATAL(!pg->wal.archive.has_spare && background_await(adapter.spare_copy, 30 * SECOND));
    turn();
}

static void a_timeline_within_one_segment_is_served(void)
{
    begin_care("steps-passed", (struct archive_mark){ .timeline = { 4 }, .wal = { 32 * MB } });
    put("000000030000000000000015.partial", MB);
    put("000000040000000000000020.partial", MB);
    turn();
    CU_ASSERT(look("000000030000000000000015").size == MB && look("000000030000000000000015").notes[NOTE_DONE]);
    CU_ASSERT_EQUAL(look("000000030000000000000015.partial").size, MB);
    CU_ASSERT_EQUAL(look("000000040000000000000020").size, -1); /* its clients read the next timeline's segment */
}

static void without_a_mark_few_files_are_ready_at_a_time(void)
{
    unsigned ready = 0;

    begin_care("steps-queue", (struct archive_mark){ 0 });
    for (uint64_t segment = 10; segment < 32; segment++)
        put_segment(segment, NOTE_DONE);
    turn();
    turn();
    for (uint64_t segment = 10; segment < 32; segment++) {
        const struct wal_file file = look(name_of(segment));
        CU_ASSERT(wal_file_is_pending(&file) && !file.notes[NOTE_DONE]);
        ready += file.notes[NOTE_READY];
    }
    CU_ASSERT(ready == CARE_READY_MAX && look(name_of(10)).notes[NOTE_READY]);
    CU_ASSERT_EQUAL(pg->wal.archive.mark.wal.at, 10 * MB);
}

static void a_new_primary_offers_its_debt_at_once(void)
{
    for (int regular = 0; regular <= 1; regular++) {
        begin_care(regular ? "steps-due" : "steps-early",
                   (struct archive_mark){ .timeline = { 4 }, .histories = { 4 }, .wal = { 31 * MB } });
        put_segment(30, NOTE_DONE);
        put_segment(31, NOTE_DONE);
        manager.wal_care.next_at_us = regular ? now_us : now_us + SECOND;
        wakes = 0;
        (void)manager_care_for_wal(&manager, now_us);
        CU_ASSERT(look(name_of(30)).notes[NOTE_DONE] && look(name_of(31)).notes[NOTE_READY] && wakes == 1);
        CU_ASSERT_EQUAL(archive_is_unclaimed(pg), !regular);
        CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, name_of(31), NOTE_READY, NOTE_DONE, NULL), 0);
        turn();
        CU_ASSERT(!archive_is_unclaimed(pg) && look(name_of(31)).notes[NOTE_DONE]); /* it is not offered twice */
    }
}

/* The mark is still the predecessor's. With `was_off`, this primary has run without archiving since its promotion. */
static void a_note_is_lost_before_the_claim(void)
{
    for (int was_off = 0; was_off <= 1; was_off++) {
        begin_care(was_off ? "steps-promoted-off" : "steps-promoted",
                   (struct archive_mark){ .timeline = { 4 }, .histories = { 4 }, .wal = { 32 * MB } });
        for (uint64_t segment = 32; segment <= 33; segment++)
            put_segment(segment, NOTE_NONE);
        pg->wal.known = true;
        pg->end.at = 34 * MB + 500;
        pg->wal.archive.mode = was_off ? ARCHIVE_OFF : ARCHIVE_ON;
        turn();
        pg->wal.archive.mode = ARCHIVE_ON;
        turn();
        turn();
        CU_ASSERT_EQUAL(pg->wal.archive.mark.wal.at, (was_off ? 34 : 32) * MB);
        for (uint64_t segment = 32; segment <= 33; segment++)
            CU_ASSERT_EQUAL(look(name_of(segment)).notes[NOTE_READY], !was_off);
    }
}

static void fill_disk(void)
{
    pg->wal.room.total_bytes = 100 * MB;
    pg->wal.room.wal_bytes = 23 * MB;
    pg->wal.room.checkpoint_bytes = 4 * MB;
    pg->wal.room.foreign_from.at = 16 * MB;
}

static void a_full_disk_loses_no_wal_that_the_archive_needs(void)
{
    begin_care("steps-room", (struct archive_mark){ .timeline = { 5 }, .wal = { 12 * MB } });
    put_segment(10, NOTE_DONE);
    put_segment(11, NOTE_DOUBTED);
    put_segment(12, NOTE_READY);
    put_segment(13, NOTE_NONE); /* the server was killed before it had noted this one */
    put_segment(14, NOTE_DONE);
    put_segment(16, NOTE_DONE); /* another program's slot holds it */
    fill_disk();
    turn();
    for (uint64_t segment = 10; segment <= 16; segment++)
        CU_ASSERT_EQUAL(look(name_of(segment)).size < 0, segment == 10 || segment == 14 || segment == 15);

    begin_care(
        "steps-room-gap",
        (struct archive_mark){ .timeline = { 5 }, .wal = { 15 * MB }, .gap_from = { 11 * MB }, .gap_to = { 14 * MB } });
    put_segment(10, NOTE_NONE); /* a rewind has removed the note of this archived one */
    put_segment(11, NOTE_NONE); /* an operator has just copied it here */
    put_segment(12, NOTE_DONE);
    fill_disk();
    turn();
    CU_ASSERT(look(name_of(10)).size < 0 && look(name_of(11)).notes[NOTE_READY] && look(name_of(12)).size < 0);

    begin_care("steps-room-new", (struct archive_mark){ .timeline = { 4 }, .wal = { 12 * MB } });
    put_segment(11, NOTE_DONE);
    put_segment(12, NOTE_DONE); /* as it was received */
    fill_disk();
    turn();
    CU_ASSERT(look(name_of(11)).size < 0 && look(name_of(12)).size == MB);
}

static void only_the_right_word_ends_a_doubt(void)
{
    struct archive_mark *mark = &pg->wal.archive.mark;

    begin_care("steps-word", (struct archive_mark){ .timeline = { 5 }, .wal = { 32 * MB } });
    put_segment(25, NOTE_DOUBTED);
    archive_add_doubt(pg, name_of(25));
    put("000000050000000000000020.00000028.backup", 300);
    turn_until_copied();
    CU_ASSERT(archive_is_damaged(pg) && pg->wal.archive.has_spare && archive_is_sound_from(mark).at == 26 * MB);
    CU_ASSERT_EQUAL(manager_confirm_backup(&manager, (struct lsn){ 26 * MB - 1 }, NULL), 0);
    CU_ASSERT(archive_is_damaged(pg) && look(name_of(25)).notes[NOTE_DOUBTED]);
    CU_ASSERT_EQUAL(manager_confirm_backup(&manager, (struct lsn){ 26 * MB }, NULL), 0);
    turn();
    CU_ASSERT(!archive_is_damaged(pg) && !pg->wal.archive.has_spare && look(name_of(25)).notes[NOTE_DONE]);
}

static bool owes_history(uint32_t timeline, const char *wanted)
{
    const struct wal_file file = look(wal_file_name_history((struct timeline){ timeline }).text);
    AUTO(buf) text = { 0 };

    return file_read_text(history_file(timeline).text, 1000, &text, NULL) == 0 &&
           strcmp((const char *)text.bytes, wanted) == 0 && wal_file_is_pending(&file) && !file.notes[NOTE_DONE];
}

static void a_clone_owes_the_histories_that_it_lacks(void)
{
    begin_care("steps-clone", (struct archive_mark){ .timeline = { 4 }, .histories = { 1 }, .wal = { 32 * MB } });
    turn();
    CU_ASSERT(owes_history(2, "1\t0/28\treserved\n"));
    CU_ASSERT(owes_history(3, HISTORY_3));
    CU_ASSERT(owes_history(4, HISTORY_4));

    begin_care("steps-paid", (struct archive_mark){ .timeline = { 4 }, .histories = { 3 }, .wal = { 32 * MB } });
    turn();
    CU_ASSERT(owes_history(4, HISTORY_4));
    CU_ASSERT(!file_exists(history_file(2).text) && !file_exists(history_file(3).text));
}

static void slots_wait_for_a_spare_copy(void)
{
    begin_care("steps-slots-wait", (struct archive_mark){ .timeline = { 5 }, .wal = { 32 * MB } });
    put_segment(25, NOTE_DONE);
    adapter.probe.status.state = PG_STANDBY;
    CU_ASSERT_EQUAL(manager.ports.wal.file(&adapter, name_of(25), DEED_SPARE, NULL), -ERR_TIMEOUT);
    CU_ASSERT(wal_ports_makes_spares(&adapter));
    adapter.probe.status.conf.apply_delay_ms = 1000;
    CU_ASSERT_FALSE(wal_ports_makes_spares(&adapter));
    adapter.probe.status.conf.apply_delay_ms = 0;
    CU_ASSERT_FATAL(background_await(adapter.spare_copy, 30 * SECOND));

    /* This segment is missing, so each attempt fails. */
    (void)manager.ports.wal.file(&adapter, name_of(99), DEED_SPARE, NULL);
    CU_ASSERT_FATAL(background_await(adapter.spare_copy, 30 * SECOND));
    CU_ASSERT_FALSE(wal_ports_makes_spares(&adapter));
    (void)manager.ports.wal.file(&adapter, name_of(99), DEED_SPARE, NULL);
    CU_ASSERT_FALSE(wal_ports_makes_spares(&adapter));
    adapter.probe.status.state = PG_UNKNOWN;
}

static void a_doubted_history_file_costs_no_spare_copy(void)
{
    begin_care("steps-history", (struct archive_mark){ .timeline = { 5 }, .histories = { 3 }, .wal = { 32 * MB } });
    put_segment(25, NOTE_DOUBTED);
    put("00000004.history", 40);
    CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, "00000004.history", NOTE_NONE, NOTE_DOUBTED, NULL), 0);
    archive_add_doubt(pg, name_of(25));
    archive_add_doubt(pg, "00000004.history");
    turn_until_copied();
    CU_ASSERT(pg->wal.archive.has_spare);
    CU_ASSERT_EQUAL(pg->wal.archive.mark.histories.no, 3); /* so the next primary offers it again */
}

/* An archive with `test ! -f`, and an archiver that takes one ready file at each turn: history files first. */
#define PLACEHOLDERS 60
#define UNARCHIVED 5 /* the lowest ones */
static struct {
    struct archiver_counts counts;
    bool is_readable;
    unsigned taken; /* history files */
    char next[NAME_SIZE];
} careful;

static enum archiver_answer careful_counts(void *ctx, struct archiver_counts *ret_counts)
{
    (void)ctx;
    *ret_counts = careful.counts;
    return ARCHIVER_ANSWERED;
}

static bool careful_has(const char *name)
{
    return wal_file_is_history(name) && wal_file_timeline(name).no > 1 + UNARCHIVED;
}

static enum archive_proof careful_compare(void *ctx, const char *name)
{
    (void)ctx;
    return careful.is_readable && careful_has(name) ? PROOF_EQUAL : PROOF_NONE;
}

static void careful_pick(void *ctx, const char *name, enum archive_note note)
{
    (void)ctx;
    if (note == NOTE_READY && (!careful.next[0] || wal_file_is_history(name)))
        (void)text_copy(careful.next, sizeof careful.next, name);
}

static void careful_turn(void)
{
    careful.next[0] = '\0';
    (void)manager.ports.wal.each(&adapter, LIST_NOTES, careful_pick, NULL);
    if (careful_has(careful.next)) {
        careful.counts.failures++;
        (void)text_copy(careful.counts.last_failed, NAME_SIZE, careful.next);
    } else if (careful.next[0]) {
        careful.counts.archived++;
        careful.taken += wal_file_is_history(careful.next);
        (void)text_copy(careful.counts.last_archived, NAME_SIZE, careful.next);
        CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, careful.next, NOTE_READY, NOTE_DONE, NULL), 0);
    }
}

/* The predecessor has died while it archived the placeholders. Each 5 s, the server ends a segment. Returns the longest
 * time for which one has waited. */
static int64_t archive_placeholders(const char *folder, bool is_readable, uint64_t segments)
{
    const struct timeline own = { PLACEHOLDERS + 2 };
    int64_t longest_us = 0;

    begin_care(folder, (struct archive_mark){ .timeline = own, .histories = { 1 }, .wal = { 32 * MB } });
    memset(&careful, 0, sizeof careful);
    careful.is_readable = is_readable;
    manager.ports.wal.ask_archiver = careful_counts;
    manager.ports.wal.compare = careful_compare;
    pg->timeline = own;
    pg->wal.archive.own = true;
    CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, "00000005.history", NOTE_DONE, NOTE_NONE, NULL), 0);
    for (struct timeline at = { 2 }; at.no < own.no; at.no++) {
        put(wal_file_name_history(at).text, 16);
        CU_ASSERT_EQUAL(manager.ports.wal.note(&adapter, wal_file_name_history(at).text, NOTE_NONE, NOTE_QUEUED, NULL),
                        0);
    }
    for (uint64_t segment = 32; segment < 32 + segments; segment++) {
        int64_t ended_us = now_us;
        put_segment(segment, NOTE_READY);
        for (unsigned step = 0; step < 100; step++) {
            now_us += SECOND / 20;
            pg->at_us = now_us;
            for (unsigned again = 0; again < 2; again++)
                (void)manager_care_for_wal(&manager, now_us);
            if (step % 5 == 0)
                careful_turn();
            if (look(name_of(segment)).notes[NOTE_READY] && now_us - ended_us > longest_us)
                longest_us = now_us - ended_us;
        }
    }
    return longest_us;
}

static void placeholders_that_the_archive_has_are_not_offered(void)
{
    (void)archive_placeholders("steps-placeholders", true, 12);
    CU_ASSERT_EQUAL(pg->wal.archive.mark.histories.no, pg->timeline.no);
    CU_ASSERT_EQUAL(careful.taken, UNARCHIVED);
    CU_ASSERT(careful.counts.failures < PLACEHOLDERS / 2);
    CU_ASSERT_FALSE(pg->wal.archive.mark.doubted[0]);
}

static void refused_placeholders_do_not_hold_up_the_wal(void)
{
    CU_ASSERT(archive_placeholders("steps-unreadable", false, 6) < 3 * SECOND);
    CU_ASSERT(careful.counts.failures > PLACEHOLDERS / 2);
    CU_ASSERT_EQUAL(pg->wal.archive.mark.histories.no, 1);
}

static void barman_gets_time_for_a_file_that_it_has(void)
{
    const char *name = "000000010000000000000005";

    CU_ASSERT_EQUAL(archive_judge_proof(name, PROOF_LATER, 70 * SECOND), NOTE_ASIDE);
    CU_ASSERT_EQUAL(archive_judge_proof(name, PROOF_LATER, 600 * SECOND), NOTE_DOUBTED);
    CU_ASSERT_EQUAL(archive_judge_proof(name, PROOF_NONE, 0), NOTE_DOUBTED);
    CU_ASSERT_EQUAL(archive_judge_proof("000000010000000000000005.partial", PROOF_NONE, 0), NOTE_DONE);
}

static void a_standby_settles_what_its_archive_refuses(void)
{
    static struct wal_status wal = { .room.segment_bytes = MB,
                                     .archive = { .mode = ARCHIVE_ALWAYS, .mark.wal = { 6 * MB } } };
    const char *passed = "000000010000000000000005";
    const char *ahead = "000000010000000000000006";

    CU_ASSERT_FALSE(archive_may_tick_off(&wal, passed, NOTE_ASIDE));
    CU_ASSERT(archive_may_tick_off(&wal, passed, NOTE_DOUBTED) && !archive_may_tick_off(&wal, ahead, NOTE_DOUBTED));
    CU_ASSERT_EQUAL(archive_judge_standby_proof(&wal, ahead, PROOF_EQUAL), NOTE_DONE);
    CU_ASSERT_EQUAL(archive_judge_standby_proof(&wal, ahead, PROOF_NONE), NOTE_ASIDE);
    CU_ASSERT_EQUAL(archive_judge_standby_proof(&wal, passed, PROOF_NONE), NOTE_DONE);
    CU_ASSERT_EQUAL(archive_judge_standby_proof(&wal, passed, PROOF_DIFFERS), NOTE_READY);
    wal.archive.mode = ARCHIVE_ON;
    CU_ASSERT(archive_may_tick_off(&wal, passed, NOTE_READY));
}

static enum archive_proof compare_with_other(void *ctx, const char *name)
{
    (void)ctx;
    (void)name;
    return PROOF_DIFFERS;
}

/* The server archives, and its archiver has failed at this segment. No regular step is due. */
static void begin_refused(enum pg_state state, uint64_t segment, enum archive_note note)
{
    static int folders;

    begin_care(text_of("steps-refused-%d", folders++).text,
               (struct archive_mark){ .timeline = { 5 }, .wal = { 32 * MB } });
    pg->state = state;
    pg->was_primary = state == PG_PRIMARY;
    pg->receiver_streaming = state == PG_STANDBY;
    pg->wal.archive.mode = ARCHIVE_ALWAYS;
    put_segment(segment, note);
    memset(&careful, 0, sizeof careful);
    (void)text_copy(careful.counts.last_failed, NAME_SIZE, name_of(segment));
    manager.ports.wal.ask_archiver = careful_counts;
    manager.ports.wal.compare = compare_with_other;
    manager.wal_care.next_at_us = INT64_MAX;
}

static bool is_refused_into(enum archive_note note)
{
    for (int i = 0; i < 2; i++) {
        careful.counts.failures += 3;
        manager.wal_care.asks = true;
        turn();
    }
    return look(careful.counts.last_failed).notes[note];
}

static void only_a_primary_takes_its_mark_for_the_archive(void)
{
    CU_ASSERT((begin_refused(PG_PRIMARY, 25, NOTE_READY), is_refused_into(NOTE_DONE)));
    CU_ASSERT((begin_refused(PG_STANDBY, 25, NOTE_READY), is_refused_into(NOTE_ASIDE)));
    CU_ASSERT((begin_refused(PG_STANDBY, 33, NOTE_READY), is_refused_into(NOTE_READY)));
    CU_ASSERT(
        (begin_refused(PG_STANDBY, 25, NOTE_DONE), is_refused_into(NOTE_DONE) && !manager.wal_care.aside_since_us));
}

static void a_standby_keeps_offering_a_file_that_differs(void)
{
    for (int doubted = 0; doubted <= 1; doubted++) {
        begin_refused(PG_STANDBY, 25, doubted ? NOTE_DOUBTED : NOTE_ASIDE);
        (void)text_copy(manager.wal_care.compared, NAME_SIZE, name_of(25));
        turn();
        CU_ASSERT_STRING_EQUAL(manager.wal_care.differing, doubted ? "" : name_of(25));
        CU_ASSERT(is_refused_into(doubted ? NOTE_DOUBTED : NOTE_READY));
    }
    begin_refused(PG_PRIMARY, 25, NOTE_READY); /* it has been promoted since */
    (void)text_copy(manager.wal_care.differing, NAME_SIZE, name_of(25));
    CU_ASSERT(is_refused_into(NOTE_DONE));
}

static bool compares(void)
{
    struct care_plan plan;

    wal_care_decide(&manager.node, &manager.wal_care, true, now_us, &plan);
    return plan.steps[CARE_COMPARE];
}

static bool polls(void)
{
    return wal_care_due_us(&manager.node, &manager.wal_care, now_us) < INT64_MAX;
}

#define COMPARING(state, ...)                                                                                          \
    (begin_refused(state, 25, NOTE_ASIDE), (void)text_copy(manager.wal_care.compared, NAME_SIZE, name_of(25)),         \
     __VA_ARGS__)

static void a_standby_compares_only_while_it_streams(void)
{
    CU_ASSERT(COMPARING(PG_PRIMARY, compares() && polls()) && COMPARING(PG_STANDBY, compares() && polls()));
    CU_ASSERT(COMPARING(PG_STANDBY, pg->receiver_streaming = false, !compares() && !polls()));
    CU_ASSERT(COMPARING(PG_STANDBY, pg->wal.archive.mode = ARCHIVE_ON, !compares()));
    CU_ASSERT(COMPARING(PG_PRIMARY, manager.wal_care.compared[0] = '\0', !compares() && !polls()));
    manager.wal_care.asks = true;
    CU_ASSERT(polls());
}

static const struct unit_test tests[] = {
    { "a timeline within one segment is served", a_timeline_within_one_segment_is_served },
    { "without a mark few files are ready at a time", without_a_mark_few_files_are_ready_at_a_time },
    { "a new primary offers its debt at once", a_new_primary_offers_its_debt_at_once },
    { "a note is lost before the claim", a_note_is_lost_before_the_claim },
    { "a full disk loses no WAL that the archive needs", a_full_disk_loses_no_wal_that_the_archive_needs },
    { "only the right word ends a doubt", only_the_right_word_ends_a_doubt },
    { "a clone owes the histories that it lacks", a_clone_owes_the_histories_that_it_lacks },
    { "the slots of a standby wait for a spare copy, unless it fails", slots_wait_for_a_spare_copy },
    { "a doubted history file costs no spare copy", a_doubted_history_file_costs_no_spare_copy },
    { "placeholders that the archive has are not offered", placeholders_that_the_archive_has_are_not_offered },
    { "refused placeholders do not hold up the WAL", refused_placeholders_do_not_hold_up_the_wal },
    { "Barman gets time for a file that it has", barman_gets_time_for_a_file_that_it_has },
    { "a standby settles what its archive refuses", a_standby_settles_what_its_archive_refuses },
    { "only a primary takes its mark for the archive", only_a_primary_takes_its_mark_for_the_archive },
    { "a standby keeps offering a file that differs", a_standby_keeps_offering_a_file_that_differs },
    { "a standby compares only while it streams", a_standby_compares_only_while_it_streams },
};

const struct unit_suite suite_wal_steps = UNIT_SUITE("wal_steps", tests);
