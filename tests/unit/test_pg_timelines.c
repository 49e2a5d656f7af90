/* test_pg_timelines.c - the files by which timelines of one number are told apart, and skipped numbers are bridged. */
#include "unit.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/text.h"
#include "core/wal/history.h"
#include "pg/files/bridge.h"
#include "pg/files/rewound.h"

#define SEGMENT (1u << 20)
#define END_OF_RECOVERY 0x90
#define SWITCH 0x40

static char data[PATH_SIZE];
static uint8_t segment[SEGMENT];

static const char *in_wal(const char *name)
{
    static char path[PATH_TEXT_SIZE];

    (void)text_print(path, sizeof path, "%s/pg_wal/%s", data, name);
    return path;
}

static void begin(const char *name)
{
    CU_ASSERT_EQUAL_FATAL(mkdir(unit_path(data, sizeof data, name), 0700), 0);
    CU_ASSERT_EQUAL_FATAL(mkdir(in_wal(""), 0700), 0);
    CU_ASSERT_EQUAL_FATAL(mkdir(in_wal("archive_status"), 0700), 0);
    memset(segment, 0, sizeof segment);
}

static void put_text(const char *name, const char *text)
{
    CU_ASSERT_EQUAL_FATAL(file_replace(in_wal(name), text, strlen(text), 0600, NULL), 0);
}

static void put_segment(const char *name)
{
    CU_ASSERT_EQUAL_FATAL(file_replace(in_wal(name), segment, sizeof segment, 0600, NULL), 0);
}

static void expect_text(const char *name, const char *expected)
{
    AUTO(buf) text = { 0 };

    CU_ASSERT_EQUAL_FATAL(file_read_text(in_wal(name), HISTORY_BYTES_MAX, &text, NULL), 0);
    CU_ASSERT_STRING_EQUAL((const char *)text.bytes, expected);
}

/* The file has the bytes of `segment` up to `length`, and zeroes from there on. */
static void expect_segment(const char *name, size_t length)
{
    static const uint8_t zeroes[SEGMENT];
    AUTO(buf) bytes = { .max = SEGMENT + 1 };

    CU_ASSERT_FATAL(file_read(in_wal(name), &bytes, NULL) == 0 && bytes.length == SEGMENT);
    CU_ASSERT(memcmp(bytes.bytes, segment, length) == 0 && memcmp(bytes.bytes + length, zeroes, SEGMENT - length) == 0);
}

/* `at`: where the part of its header with kind and checksum lies. */
static void put_record(size_t at, uint8_t kind, uint32_t checksum)
{
    segment[at] = kind;
    memcpy(segment + at + 4, &checksum, sizeof checksum);
}

static struct history stamped(uint32_t timeline, uint64_t end)
{
    struct history history = { 0 };
    struct lsn from = { 0 };

    CU_ASSERT_EQUAL(history_read(data, (struct timeline){ timeline }, &history, NULL), 0);
    history_read_stamps(data, &history, (struct timeline){ timeline }, (struct lsn){ end }, &from);
    return history;
}

static void a_stamp_is_the_first_records_checksum(void)
{
    begin("stamps");
    put_text("00000003.history", "1\t0/100100\tone\n\n2\t0/101FF8\ttwo\n");
    put_record(0x100 + 16, END_OF_RECOVERY, 111);
    put_record(0x1FF8 + 24 + 16, END_OF_RECOVERY, 222); /* a page begins within this record */
    put_segment("000000030000000000000001");
    struct history history = stamped(3, 0x103000);
    CU_ASSERT(history.rows[0].stamp == 111 && history.rows[1].stamp == 222);
    history = stamped(3, 0x102008); /* the second one has not arrived yet */
    CU_ASSERT(history.rows[0].stamp == 111 && history.rows[1].stamp == 0);

    put_record(0x100 + 16, SWITCH, 111); /* it begins no timeline */
    put_segment("000000030000000000000001");
    CU_ASSERT_EQUAL(stamped(3, 0x103000).rows[0].stamp, 0);
    CU_ASSERT_EQUAL(file_remove(in_wal("000000030000000000000001"), NULL), 0);
    put_segment("000000030000000000000002");
    CU_ASSERT_EQUAL(stamped(3, 0x203000).rows[1].stamp, 0);
}

static void a_twin_begins_one_byte_later(void)
{
    begin("twin");
    put_text("00000004.history", "1\t0/100100\tone\n\n2\t0/100208\treserved\n3\t0/100208\tthree\n");
    CU_ASSERT_EQUAL(history_move_ends(data, (struct timeline){ 4 }, (struct lsn){ 0x100208 }, NULL), 0);
    CU_ASSERT_EQUAL(history_move_ends(data, (struct timeline){ 4 }, (struct lsn){ 0x100208 }, NULL), 0);
    expect_text("00000004.history", "1\t0/100100\tone\n\n2\t0/100209\treserved\n3\t0/100209\tthree\n");
}

static void a_bridge_has_each_skipped_number(void)
{
    struct bridge bridge = { 0 };

    begin("bridge");
    put_text("00000002.history", "1\t0/100100\tone\n");
    CU_ASSERT_EQUAL(
        bridge_write(&bridge, data, (struct timeline){ 2 }, (struct timeline){ 5 }, (struct lsn){ 0x100208 }, NULL), 0);
    expect_text("00000003.history", "1\t0/100100\tone\n\n2\t0/100208\treserved\n");
    CU_ASSERT_FALSE(bridge_is_read(&bridge));
    expect_text("00000004.history", "1\t0/100100\tone\n\n2\t0/100208\treserved\n\n3\t0/100208\treserved\n");
    CU_ASSERT_TRUE(bridge_is_read(&bridge));
    bridge_release(&bridge);
    CU_ASSERT_FALSE(file_exists(in_wal("00000005.history")));

    CU_ASSERT_EQUAL(history_clean(data, (struct timeline){ 2 }, NULL), 0); /* the promotion has not come about */
    CU_ASSERT(!file_exists(in_wal("00000003.history")) && !file_exists(in_wal("00000004.history")));
    CU_ASSERT_TRUE(file_exists(in_wal("00000002.history")));
}

static void bridged_timelines_get_their_segment(void)
{
    begin("bridged");
    put_text("00000004.history", "1\t0/100208\treserved\n\n2\t0/100208\treserved\n\n3\t0/100208\tthree\n");
    memset(segment, 7, sizeof segment);
    put_segment("000000040000000000000001");
    CU_ASSERT_EQUAL(bridge_copy_segments(data, (struct timeline){ 4 }, NULL), 0);
    expect_segment("000000020000000000000001", 0x208);
    expect_segment("000000030000000000000001", 0x208);
    expect_segment("000000040000000000000001", SEGMENT);
    CU_ASSERT_TRUE(file_exists(in_wal("archive_status/000000020000000000000001.done")));
    CU_ASSERT_FALSE(file_exists(in_wal("000000010000000000000001")));
}

static void what_pg_rewind_keeps_is_cut_off(void)
{
    struct lsn fork = { 0x100208 };

    begin("kept");
    memset(segment, 7, sizeof segment);
    put_segment("000000020000000000000000");
    put_segment("000000020000000000000001");
    put_segment("000000030000000000000001");
    CU_ASSERT_EQUAL(rewound_mark_fork(data, fork, NULL), 0);
    put_segment("000000030000000000000001"); /* the source's */
    CU_ASSERT_EQUAL(rewound_cut_marked(data, fork, NULL), 0);
    expect_segment("000000020000000000000000", SEGMENT);
    expect_segment("000000020000000000000001", 0x208);
    expect_segment("000000030000000000000001", SEGMENT);
}

static const struct unit_test tests[] = {
    { "a stamp is the checksum of a timeline's first record", a_stamp_is_the_first_records_checksum },
    { "a twin's timeline begins one byte later, once", a_twin_begins_one_byte_later },
    { "a bridge has each skipped number, and goes when nothing follows it", a_bridge_has_each_skipped_number },
    { "bridged timelines get their segment, which is not archived", bridged_timelines_get_their_segment },
    { "diverged WAL that pg_rewind keeps is cut off", what_pg_rewind_keeps_is_cut_off },
};

const struct unit_suite suite_pg_timelines = UNIT_SUITE("pg_timelines", tests);
