/* test_wal_lookup.c - each byte of the WAL leads to its record, and only valid WAL is evidence (G3.22, G3.23). */
#include "unit.h"

#include "base/background.h"
#include "base/crc.h"
#include "base/file.h"
#include "base/tree.h"
#include "pg/files/saved_wal.h"
#include "pg/files/wal.h"
#include "pg/files/wal_lookup.h"
#include "pg/status/recoverable.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>

#define SEGMENT UINT64_C(1048576)
#define SEGMENTS 6

static uint8_t wal[SEGMENTS * SEGMENT];
static char directory[64];
static const struct segments segments = { directory, { 1 }, SEGMENT };
static uint64_t next;
static uint64_t previous;

static void begin(uint64_t at)
{
    (void)snprintf(directory, sizeof directory, "/tmp/raftmgr-lookup-XXXXXX");
    CU_ASSERT_FATAL(mkdtemp(directory) && file_make_directory(path_of("%s/pg_wal", directory).text, 0700, NULL) == 0);
    memset(wal, 0, sizeof wal);
    next = at;
    previous = 0;
}

static void begin_page(uint32_t continued)
{
    memcpy(wal + next, &(uint16_t){ PAGE_MAGIC_FIRST }, sizeof(uint16_t));
    memcpy(wal + next + PAGE_ADDRESS, &next, sizeof next);
    memcpy(wal + next + PAGE_CONTINUED, &continued, sizeof continued);
    if (next % SEGMENT == 0)
        memcpy(wal + next + PAGE_BLOCK_BYTES, &(uint32_t){ PAGE_BYTES }, sizeof(uint32_t));
    next += next % SEGMENT == 0 ? PAGE_HEADER_FIRST_BYTES : PAGE_HEADER_BYTES;
}

/* Appends a record that is filled with this byte. One without data is a switch. */
static struct wal_record append(uint32_t length, uint8_t fill)
{
    static uint8_t record[2 * SEGMENT];

    memset(record, fill, length);
    memcpy(record, &length, sizeof length);
    memcpy(record + RECORD_PREVIOUS, &previous, sizeof previous);
    record[RECORD_MANAGER] = MANAGER_XLOG;
    record[RECORD_INFO] = length == RECORD_HEADER_BYTES ? INFO_SWITCH : INFO_NOTHING;
    const uint32_t checksum =
        crc_add(crc_of(record + RECORD_HEADER_BYTES, length - RECORD_HEADER_BYTES), record, RECORD_CHECKSUM);
    memcpy(record + RECORD_CHECKSUM, &checksum, sizeof checksum);
    for (uint32_t i = 0; i < length; i++) {
        if (next % PAGE_BYTES == 0)
            begin_page(i == 0 ? 0 : length - i);
        previous = i == 0 ? next : previous;
        wal[next++] = record[i];
    }
    const uint64_t unit = length == RECORD_HEADER_BYTES ? SEGMENT : 8;
    next = (next + unit - 1) / unit * unit;
    return (struct wal_record){ .timeline = { 1 }, .checksum = checksum, .end = { next } };
}

static void store(uint64_t from)
{
    for (uint64_t at = from; at < next; at += SEGMENT)
        CU_ASSERT(file_write(segment_path(&segments, at).text, wal + at, SEGMENT, 0600, NULL) == 0);
}

static enum wal_match match(struct wal_record record)
{
    return wal_record_match(record, wal_lookup_record(&segments, record.end));
}

static void each_record_is_found_from_both_of_its_ends(void)
{
    /* These end with a page, split a header, span pages and segments, and split a switch. */
    static const uint32_t lengths[] = { 8152, 8160, 50, 30000, 1500000, 33, 24, 8144, 24, 24, 100 };
    struct wal_record records[ARRAY_LEN(lengths)];

    begin(SEGMENT);
    for (size_t i = 0; i < ARRAY_LEN(lengths); i++)
        records[i] = append(lengths[i], 1);
    store(SEGMENT);
    for (size_t i = 0; i < ARRAY_LEN(lengths); i++) {
        const struct lsn first = { (i > 0 ? records[i - 1].end.at : SEGMENT) + 1 };
        CU_ASSERT_EQUAL(match(records[i]), MATCH_SAME);
        CU_ASSERT(wal_record_equals(wal_lookup_record(&segments, first).record, records[i]));
    }
    CU_ASSERT_EQUAL(wal_lookup_record(&segments, (struct lsn){ next + 8 }).result, LOOKUP_INVALID);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

static void other_wal_differs_and_damaged_wal_does_not(void)
{
    begin(SEGMENT);
    const struct wal_record known = append(200, 1);
    for (uint32_t length = 200; length <= 208; length += 8) {
        next = SEGMENT;
        previous = SEGMENT - 8;
        (void)append(length, 2);
        store(SEGMENT);
        CU_ASSERT_EQUAL(match(known), MATCH_DIFFERENT);
    }
    wal[SEGMENT + 100] ^= 1;
    store(SEGMENT);
    CU_ASSERT(match(known) == MATCH_UNKNOWN && wal_lookup_record(&segments, known.end).result == LOOKUP_INVALID);
    wal[SEGMENT + PAGE_BLOCK_BYTES + 1] *= 2;
    store(SEGMENT);
    CU_ASSERT_EQUAL(wal_lookup_record(&segments, known.end).result, LOOKUP_UNKNOWN);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

static void a_reset_differs_and_recycling_does_not(void)
{
    begin(SEGMENT);
    const struct wal_record known = append(200, 1);
    (void)append(RECORD_HEADER_BYTES, 0);
    (void)append(114, 1);
    store(2 * SEGMENT);
    CU_ASSERT_EQUAL(match(known), MATCH_UNKNOWN);
    next = 2 * SEGMENT;
    previous = 0;
    (void)append(114, 1);
    store(2 * SEGMENT);
    CU_ASSERT_EQUAL(match(known), MATCH_DIFFERENT);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

static void an_abandoned_record_is_no_damage(void)
{
    begin(SEGMENT);
    const struct wal_record last = append(200, 1);
    (void)append(20000, 1);
    next = SEGMENT + PAGE_BYTES;
    const struct wal_record after = append(42, 1);
    store(SEGMENT);
    CU_ASSERT(match(last) == MATCH_SAME && match(after) == MATCH_SAME);
    CU_ASSERT_EQUAL(wal_lookup_record(&segments, (struct lsn){ last.end.at + 1 }).result, LOOKUP_UNKNOWN);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

static void saved_wal_returns_only_to_its_own_data(void)
{
    const struct directory_id own = { 7 };

    begin(SEGMENT);
    const struct wal_record known = append(20000, 1);
    store(SEGMENT);
    CU_ASSERT(saved_wal_write(&segments, own, known.end, NULL) == 0);
    memset(wal + SEGMENT, 0, PAGE_BYTES);
    store(SEGMENT);
    CU_ASSERT(saved_wal_write(&segments, own, known.end, NULL) == 0); /* by the next daemon */
    CU_ASSERT(saved_wal_restore(directory, (struct directory_id){ 8 }, NULL) == 0 && match(known) == MATCH_UNKNOWN);
    CU_ASSERT(saved_wal_restore(directory, own, NULL) == 0 && match(known) == MATCH_SAME);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

static void a_damaged_copy_does_not_undo_a_repair(void)
{
    const struct directory_id own = { 7 };

    begin(SEGMENT);
    const struct wal_record known = append(200, 1);
    wal[SEGMENT + 100] ^= 1;
    store(SEGMENT);
    CU_ASSERT(saved_wal_write(&segments, own, known.end, NULL) == 0);
    wal[SEGMENT + 100] ^= 1;
    store(SEGMENT);
    CU_ASSERT(saved_wal_restore(directory, own, NULL) == 0 && match(known) == MATCH_SAME);
    CU_ASSERT(saved_wal_drop(directory, NULL) == 0 && saved_wal_write(&segments, own, known.end, NULL) == 0);
    next = SEGMENT;
    (void)append(200, 2);
    store(SEGMENT);
    CU_ASSERT(saved_wal_restore(directory, own, NULL) == 0 && match(known) == MATCH_SAME);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

/* The wrapper of restore_command and its check lock pg_wal itself (worker/archive_get.c). */
static void saving_excludes_only_other_savers(void)
{
    begin(SEGMENT);
    const struct path notes = path_of("%s/pg_wal/archive_status", directory);
    CU_ASSERT(file_make_directory(notes.text, 0700, NULL) == 0);
    AUTO_FD saver = saved_wal_lock(directory);
    AUTO_FD server = open(path_of("%s/pg_wal", directory).text, O_RDONLY | O_CLOEXEC);
    AUTO_FD other = open(notes.text, O_RDONLY | O_CLOEXEC);
    CU_ASSERT(saver >= 0 && flock(server, LOCK_EX | LOCK_NB) == 0);
    CU_ASSERT(other >= 0 && flock(other, LOCK_SH | LOCK_NB) < 0);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

static void put_control(uint64_t redo)
{
    const struct control_head head = { .version = 1300, .checkpoint = redo, .redo = redo };
    const size_t checksum_at = 288;
    static uint8_t bytes[8192];

    memcpy(bytes, &head, sizeof head);
    memcpy(bytes + checksum_at, &(uint32_t){ crc_of(bytes, checksum_at) }, sizeof(uint32_t));
    const struct path path = path_of("%s/global/pg_control", directory);
    CU_ASSERT(file_make_parents(path.text, 0700, NULL) == 0 &&
              file_replace(path.text, bytes, sizeof bytes, 0600, NULL) == 0);
}

static void a_primary_remembers_lost_wal_until_a_later_checkpoint(void)
{
    static struct pg_config config;
    static struct probe probe = { .config = &config, .status = { .state = PG_PRIMARY, .timeline = { 1 } } };

    begin(SEGMENT);
    (void)text_copy(config.data_directory, sizeof config.data_directory, directory);
    probe.status.flushed = append(200, 1).end;
    put_control(previous);
    recoverable_check(&probe, SEGMENT); /* the segment is missing */
    CU_ASSERT_EQUAL(probe.status.unrecoverable.at, next - 1);
    put_control(next);
    recoverable_check(&probe, SEGMENT);
    CU_ASSERT_EQUAL(probe.status.unrecoverable.at, next - 1);
    put_control(2 * SEGMENT);
    recoverable_check(&probe, SEGMENT);
    CU_ASSERT_EQUAL(probe.status.unrecoverable.at, 0);

    store(SEGMENT);
    put_control(previous);
    recoverable_check(&probe, SEGMENT);
    CU_ASSERT(background_await(probe.older_wal, INT64_C(10000000)));
    recoverable_check(&probe, SEGMENT);
    CU_ASSERT_EQUAL(probe.status.unrecoverable.at, 0);
    CU_ASSERT(background_await(probe.older_wal, INT64_C(10000000)));
    background_drop(probe.older_wal);
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

/* Appends a record with the data of INFO_RUNNING, and returns its position. */
static struct lsn append_running(uint8_t manager, uint8_t running)
{
    (void)append(50, 0);
    wal[previous + RECORD_MANAGER] = manager;
    wal[previous + RECORD_INFO] = INFO_RUNNING;
    wal[previous + RECORD_HEADER_BYTES] = DATA_SHORT;
    wal[previous + RECORD_HEADER_BYTES + 2 + RUNNING_NEXT_XID] = running;
    return (struct lsn){ previous };
}

static void decoding_needs_an_idle_moment_before_the_first_unconfirmed_commit(void)
{
    static struct history history;
    const struct segments later = { directory, { 2 }, SEGMENT };

    begin(SEGMENT);
    const struct lsn busy = append_running(MANAGER_STANDBY, 1);
    const struct lsn commit = append_running(MANAGER_TRANSACTION, 0);
    (void)append(RECORD_HEADER_BYTES, 0);
    const struct lsn idle = append_running(MANAGER_STANDBY, 0);
    const struct lsn end = { next };
    CU_ASSERT(!wal_lookup_idle(&segments, &history, idle, idle, end));
    store(SEGMENT);
    CU_ASSERT(wal_lookup_idle(&segments, &history, idle, idle, end));
    CU_ASSERT(wal_lookup_idle(&segments, &history, busy, idle, end));
    CU_ASSERT(!wal_lookup_idle(&segments, &history, busy, commit, end));
    CU_ASSERT(!wal_lookup_idle(&segments, &history, idle, idle, idle));
    history = (struct history){ .count = 1, .rows = { { .timeline = { 1 }, .end = idle } } };
    CU_ASSERT(file_rename(segment_path(&segments, idle.at).text, segment_path(&later, idle.at).text, 0, NULL) == 0);
    CU_ASSERT(wal_lookup_idle(&later, &history, busy, idle, end));
    wal[commit.at + RECORD_PREVIOUS] ^= 8;
    store(SEGMENT);
    CU_ASSERT(!wal_lookup_idle(&later, &history, busy, idle, end));
    CU_ASSERT(tree_remove(directory, 0, NULL) == 0);
}

static const struct unit_test tests[] = {
    { "decoding needs an idle moment before the first unconfirmed commit",
      decoding_needs_an_idle_moment_before_the_first_unconfirmed_commit },
    { "a primary remembers lost WAL until a later checkpoint", a_primary_remembers_lost_wal_until_a_later_checkpoint },
    { "each record is found from both of its ends", each_record_is_found_from_both_of_its_ends },
    { "other WAL differs, and damaged WAL does not", other_wal_differs_and_damaged_wal_does_not },
    { "a reset differs, and recycling does not", a_reset_differs_and_recycling_does_not },
    { "an abandoned record is no damage", an_abandoned_record_is_no_damage },
    { "saved WAL returns only to its own data", saved_wal_returns_only_to_its_own_data },
    { "a damaged copy does not undo a repair", a_damaged_copy_does_not_undo_a_repair },
    { "saving excludes only other savers", saving_excludes_only_other_savers },
};
const struct unit_suite suite_wal_lookup = UNIT_SUITE("wal_lookup", tests);
