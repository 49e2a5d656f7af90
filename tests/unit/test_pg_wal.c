/*
 * test_pg_wal.c - facts read from a data directory without a running server: the control file, the end of a checkpoint
 * record, the timeline of WAL on disk, placeholders for reserved timelines.
 */
#include "unit.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/file.h"
#include "core/wal/history.h"
#include "pg/files/changed_files.h"
#include "pg/files/rewound.h"

#define SEGMENT (UINT64_C(1) << 20) /* the least that PostgreSQL allows */

static char data[512];

static void make_file(const char *name, const void *bytes, size_t length)
{
    char path[1024];
    struct err err;

    (void)snprintf(path, sizeof path, "%s/%s", data, name);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, bytes, length, 0600, &err), 0);
}

static void make_text(const char *name, const char *text)
{
    make_file(name, text, strlen(text));
}

static void fresh_directory(const char *name)
{
    char path[1024];

    (void)unit_path(data, sizeof data, name);
    CU_ASSERT_TRUE_FATAL(mkdir(data, 0700) == 0 || errno == EEXIST);
    (void)snprintf(path, sizeof path, "%s/pg_wal", data);
    CU_ASSERT_TRUE_FATAL(mkdir(path, 0700) == 0 || errno == EEXIST);
    (void)snprintf(path, sizeof path, "%s/global", data);
    CU_ASSERT_TRUE_FATAL(mkdir(path, 0700) == 0 || errno == EEXIST);
}

/* A segment file of zeroes with this record length at an offset. */
static void make_segment(const char *name, size_t offset, uint32_t length)
{
    static uint8_t bytes[SEGMENT];
    char path[64];

    memset(bytes, 0, sizeof bytes);
    memcpy(bytes + offset, &length, sizeof length);
    (void)snprintf(path, sizeof path, "pg_wal/%s", name);
    make_file(path, bytes, sizeof bytes);
}

static uint64_t end_of(uint64_t checkpoint)
{
    struct control control = { .state = CONTROL_SHUT_DOWN, .timeline = { 1 }, .checkpoint = { checkpoint } };
    struct lsn end = { 0 };
    struct err err;

    return control_end(data, &control, &end, &err) == 0 ? end.at : 0;
}

/* pg_switch_wal() fills the rest of the segment, wherever its record lies. */
static void a_switch_ends_with_its_segment(void)
{
    static uint8_t bytes[SEGMENT];
    const size_t starts[] = { 0x28, 0x2000 - 8, 0x2000 - 24 };
    const uint32_t length = 24;
    struct lsn end;

    fresh_directory("wal_switch");
    for (size_t i = 0; i < ARRAY_LEN(starts); i++) {
        memset(bytes, 0, sizeof bytes);
        memcpy(bytes + starts[i], &length, sizeof length);
        bytes[starts[i] + 16 + (starts[i] == 0x2000 - 8 ? 24 : 0)] = 0x40; /* behind the page's header */
        make_file("pg_wal/000000010000000000000001", bytes, sizeof bytes);
        CU_ASSERT_EQUAL(
            wal_read_record_end(data, (struct timeline){ 1 }, (struct lsn){ SEGMENT + starts[i] }, SEGMENT, &end, NULL),
            0);
        CU_ASSERT_EQUAL(end.at, 2 * SEGMENT);
    }
}

static void finds_the_end_of_the_checkpoint(void)
{
    fresh_directory("wal_end");
    make_segment("000000010000000000000001", 0x28, 114);
    CU_ASSERT_EQUAL(end_of(SEGMENT + 0x28), SEGMENT + 0x28 + 120);
    make_segment("000000010000000000000001", 0x1FE8, 114); /* 24 bytes on this page, the rest behind a page header */
    CU_ASSERT_EQUAL(end_of(SEGMENT + 0x1FE8), SEGMENT + 0x2000 + 24 + 96);
    make_segment("000000010000000000000001", SEGMENT - 24, 114); /* goes on in the next segment */
    CU_ASSERT_EQUAL(end_of(2 * SEGMENT - 24), 2 * SEGMENT + 40 + 96);
    make_segment("000000010000000000000001", 0x2000 - 120,
                 114); /* ends with the page: the next header is not its own */
    CU_ASSERT_EQUAL(end_of(SEGMENT + 0x2000 - 120), SEGMENT + 0x2000);
    make_segment("000000010000000000000001", 0x28, 0);
    CU_ASSERT_EQUAL(end_of(SEGMENT + 0x28), 0);
}

/* The first bytes of the WAL at a position, and whether its segment is there. */
static uint64_t wal_at(const char *name, long offset)
{
    char path[1024];
    uint64_t bytes = UINT64_MAX;

    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", data, name);
    FILE *file = fopen(path, "r");
    if (!file)
        return UINT64_MAX;
    CU_ASSERT_EQUAL(fseek(file, offset, SEEK_SET), 0);
    CU_ASSERT_EQUAL(fread(&bytes, sizeof bytes, 1, file), 1);
    (void)fclose(file);
    return bytes;
}

static void cuts_the_wal_on_which_no_page_depends(void)
{
    struct control control = { .minimum = { 2 * SEGMENT + 0x3000 }, .minimum_timeline = { 2 } };

    fresh_directory("wal_cut");
    make_segment("000000010000000000000001", 0x28, 7);
    make_segment("000000020000000000000002", 0x28, 7);
    make_segment("000000020000000000000003", 0x28, 7);
    CU_ASSERT_FALSE(rewound_needs_wal(data, &control));
    CU_ASSERT_EQUAL(rewound_cut_wal(data, &control, NULL), 0);
    CU_ASSERT_EQUAL(wal_at("000000020000000000000003", 0x28), 7); /* an ordinary standby keeps everything */
    make_text("backup_label", "START WAL LOCATION: 0/3000028\nBACKUP METHOD: streamed\nBACKUP FROM: primary\n");
    CU_ASSERT_FALSE(rewound_needs_wal(data, &control));
    make_text("backup_label", "START WAL LOCATION: 0/3000028\nBACKUP METHOD: pg_rewind\nBACKUP FROM: standby\n");
    CU_ASSERT_TRUE(rewound_needs_wal(data, &control));
    CU_ASSERT_EQUAL(rewound_cut_wal(data, &control, NULL), 0);
    CU_ASSERT_EQUAL(wal_at("000000010000000000000001", 0x28), 7);
    CU_ASSERT_EQUAL(wal_at("000000020000000000000002", 0x28), 7);
    CU_ASSERT_EQUAL(wal_at("000000020000000000000003", 0), UINT64_MAX);
    make_segment("000000020000000000000002", 0x3000, 7);
    CU_ASSERT_EQUAL(rewound_cut_wal(data, &control, NULL), 0);
    CU_ASSERT_EQUAL(wal_at("000000020000000000000002", 0x3000), 0);
    CU_ASSERT_EQUAL(wal_at("000000020000000000000002", SEGMENT - 8), 0); /* its size has not changed */
}

/* PostgreSQL may have forgotten the rewind before it was consistent. */
static void a_rewound_server_lacks_wal_until_it_accepts_connections(void)
{
    struct pg_config config = { .node_id = 3 };
    struct control control = { .minimum = { 0x5087AC8 }, .checkpoint = { 0x4000060 } };

    fresh_directory("wal_rewound");
    (void)text_copy(config.data_directory, sizeof config.data_directory, data);
    (void)text_copy(config.runtime_directory, sizeof config.runtime_directory, data);
    (void)text_copy(config.state_directory, sizeof config.state_directory, data);
    CU_ASSERT_FALSE(rewound_lacks_wal(&config, &control));
    CU_ASSERT_EQUAL(rewound_write(&config, &(struct rewound_note){ .minimum = control.minimum }, NULL), 0);
    CU_ASSERT_TRUE(rewound_lacks_wal(&config, &control));
    rewound_forget_end(&config);
    CU_ASSERT_FALSE(rewound_lacks_wal(&config, &control));
    make_text("rewound-3", "5087AC8\n");
    CU_ASSERT_TRUE(rewound_lacks_wal(&config, &control));
    CU_ASSERT_FALSE(rewound_needs_wal(data, &control)); /* nothing is cut off on this sign alone */
    control.minimum.at++;                               /* it went on since */
    CU_ASSERT_FALSE(rewound_lacks_wal(&config, &control));
    control.minimum.at--;
    rewound_forget_end(&config);
    CU_ASSERT_FALSE(rewound_lacks_wal(&config, &control));
}

static bool has_file(const char *name)
{
    char path[1024];

    (void)snprintf(path, sizeof path, "%s/%s", data, name);
    return file_exists(path);
}

/* A list of two files with these times. */
static void make_list(const char *name, const char *times[2])
{
    char text[2048];

    (void)snprintf(text, sizeof text, "%s %s/global/1\n%s %s/global/2\n", times[0], data, times[1], data);
    make_text(name, text);
}

static void removes_files_that_have_changed(void)
{
    char before[1024];
    char now[1024];

    fresh_directory("wal_changed");
    make_text("global/1", "");
    make_text("global/2", "");
    make_text("global/3", "");
    make_list("before", (const char *[2]){ "17.25", "17.5" });
    make_list("now", (const char *[2]){ "17.25", "16.5" }); /* the clock was put back meanwhile */
    (void)snprintf(before, sizeof before, "%s/before", data);
    (void)snprintf(now, sizeof now, "%s/now", data);
    CU_ASSERT_EQUAL(changed_files_remove(before, now, NULL), 0);
    CU_ASSERT_TRUE(has_file("global/1"));
    CU_ASSERT_FALSE(has_file("global/2"));
    make_text("now", "");
    CU_ASSERT_EQUAL(changed_files_remove(before, now, NULL), 0);
    CU_ASSERT_TRUE(has_file("global/1") && has_file("global/3"));
}

static void names_segments(void)
{
    struct lsn at;

    const struct wal_name name = wal_file_name((struct timeline){ 18 }, (struct lsn){ 0x1FF000028 }, 16 * SEGMENT);
    CU_ASSERT_STRING_EQUAL(name.text, "0000001200000001000000FF");
    CU_ASSERT(wal_file_is_segment(name.text) && wal_file_timeline(name.text).no == 18);
    CU_ASSERT(wal_file_position(name.text, 16 * SEGMENT, &at) && at.at == 0x1FF000000);
    CU_ASSERT_FALSE(wal_file_is_segment("0000001200000001000000FF.partial") || wal_file_is_segment("00000012.history"));
}

static uint32_t follow_history(uint32_t known, uint64_t end)
{
    return history_follow(data, (struct timeline){ known }, (struct lsn){ end }, SEGMENT).no;
}

static void follows_a_newer_timeline_on_disk(void)
{
    fresh_directory("wal_follow");
    make_segment("000000010000000000000003", 0, 0);
    make_segment("000000030000000000000003", 0, 0);
    make_text("pg_wal/00000002.history", "1\t0/28\treserved\n");
    make_text("pg_wal/00000003.history", "1\t0/300100\tno recovery target specified\n");
    CU_ASSERT_EQUAL(follow_history(1, 0x300180), 3);
    CU_ASSERT_EQUAL(follow_history(1, 0x300100), 1); /* ends where the new one begins: nothing of it is here */
    CU_ASSERT_EQUAL(follow_history(1, 0x400100), 1); /* no segment of it there */
    CU_ASSERT_EQUAL(follow_history(3, 0x300080), 3);
}

/* The control file still names timeline 1. The server had received timeline 3, and was promoted to timeline 5. */
static void finds_the_timeline_of_a_promotion(void)
{
    fresh_directory("wal_promoted");
    make_segment("000000010000000000000003", 0, 0);
    CU_ASSERT_EQUAL(history_promoted(data, (struct timeline){ 1 }).no, 1);
    make_segment("000000030000000000000003", 0, 0);
    make_text("pg_wal/00000002.history", "1\t0/28\treserved\n");
    make_text("pg_wal/00000003.history", "1\t0/300100\tno recovery target specified\n");
    make_text("pg_wal/00000004.history", "1\t0/28\treserved\n");
    make_text("pg_wal/00000005.history", "1\t0/300100\tnone\n3\t0/400000\tno recovery target specified\n");
    CU_ASSERT_EQUAL(history_promoted(data, (struct timeline){ 1 }).no, 3); /* a history alone is no promotion */
    make_segment("000000050000000000000004", 0, 0);
    CU_ASSERT_EQUAL(history_promoted(data, (struct timeline){ 1 }).no, 5);
}

static void does_not_follow_what_a_rewind_left(void)
{
    fresh_directory("wal_stale");
    make_segment("000000050000000000000003", 0, 0);
    make_segment("000000090000000000000003", 0, 0); /* its history went with the rewind */
    CU_ASSERT_EQUAL(follow_history(5, 0x300180), 5);
    make_segment("000000060000000000000003", 0, 0); /* a child timeline of another server */
    make_text("pg_wal/00000006.history", "4\t0/300100\tno recovery target specified\n");
    CU_ASSERT_EQUAL(follow_history(5, 0x300180), 5);
}

static void tells_the_timeline_of_a_position(void)
{
    struct history history = { 2, { { { 1 }, { 0x100 }, 0 }, { { 3 }, { 0x200 }, 0 } } };

    CU_ASSERT_EQUAL(history_timeline_at(&history, (struct timeline){ 7 }, (struct lsn){ 0x100 }).no, 1);
    CU_ASSERT_EQUAL(history_timeline_at(&history, (struct timeline){ 7 }, (struct lsn){ 0x101 }).no, 3);
    CU_ASSERT_EQUAL(history_timeline_at(&history, (struct timeline){ 7 }, (struct lsn){ 0x200 }).no, 3);
    CU_ASSERT_EQUAL(history_timeline_at(&history, (struct timeline){ 7 }, (struct lsn){ 0x201 }).no, 7);
}

static bool timeline_is_there(uint32_t timeline)
{
    return history_exists(data, (struct timeline){ timeline });
}

static void reserves_numbers_and_gives_them_back(void)
{
    struct err err;

    fresh_directory("wal_reserve");
    make_text("pg_wal/00000003.history", "1\t0/300100\treal\n");
    CU_ASSERT_EQUAL(history_reserve(data, (struct timeline){ 1 }, (struct timeline){ 6 }, &err), 0);
    CU_ASSERT_TRUE(timeline_is_there(2) && timeline_is_there(3) && timeline_is_there(4) && timeline_is_there(5));
    CU_ASSERT_FALSE(timeline_is_there(6));
    CU_ASSERT_EQUAL(history_clean(data, (struct timeline){ 1 }, &err), 0);
    CU_ASSERT_TRUE(timeline_is_there(2) && timeline_is_there(3)); /* 2 is needed to find 3 */
    CU_ASSERT_FALSE(timeline_is_there(4) || timeline_is_there(5));
    CU_ASSERT_EQUAL(history_clean(data, (struct timeline){ 3 }, &err), 0);
    CU_ASSERT_TRUE(timeline_is_there(3));
}

/* A file for each number would have to be synced. This took longer than the lease after hours of failed elections. */
static void thousands_of_numbers_take_one_file(void)
{
    char path[1024];
    struct stat found;
    struct err err;

    fresh_directory("wal_reserve_many");
    CU_ASSERT_EQUAL(history_reserve(data, (struct timeline){ 1 }, (struct timeline){ 9002 }, &err), 0);
    (void)snprintf(path, sizeof path, "%s/pg_wal/%08X.history", data, 9001u);
    CU_ASSERT_EQUAL(stat(path, &found), 0);
    CU_ASSERT_EQUAL(found.st_nlink, 9000);
    CU_ASSERT_EQUAL(history_clean(data, (struct timeline){ 1 }, &err), 0);
    CU_ASSERT_FALSE(timeline_is_there(2));
}

/* PostgreSQL copies the parent's rows into each new history, and never removes one. */
static void reads_the_history_of_ten_thousand_promotions(void)
{
    AUTO(buf) text;
    struct history history;

    buf_init(&text, HISTORY_BYTES_MAX);
    fresh_directory("wal_long_history");
    for (uint32_t no = 1; no <= 20000; no += 2) {
        char row[64];
        int length = snprintf(row, sizeof row, "%" PRIu32 "\t0/%" PRIX32 "\tno recovery target specified\n\n", no, no);
        buf_put(&text, row, (size_t)length);
    }
    make_file("pg_wal/00004E21.history", text.bytes, text.length);
    CU_ASSERT_EQUAL(history_read(data, (struct timeline){ 20001 }, &history, NULL), 0);
    CU_ASSERT_EQUAL(history.rows[HISTORY_MAX - 1].timeline.no, 19999);
}

static void refuses_numbers_that_cannot_be(void)
{
    struct err err;

    fresh_directory("wal_refuse");
    make_text("pg_wal/00000004.history", "1\t0/300100\treal\n");
    CU_ASSERT_EQUAL(history_reserve(data, (struct timeline){ 1 }, (struct timeline){ 4 }, &err), -ERR_REFUSED);
    CU_ASSERT_EQUAL(history_reserve(data, (struct timeline){ 3 }, (struct timeline){ 3 }, &err), -ERR_REFUSED);
    CU_ASSERT_EQUAL(history_reserve(data, (struct timeline){ 0 }, (struct timeline){ 3 }, &err), -ERR_REFUSED);
    CU_ASSERT_FALSE(timeline_is_there(2));
}

static const struct unit_test tests[] = {
    { "where a checkpoint record ends, across pages and segments", finds_the_end_of_the_checkpoint },
    { "after a rewind, WAL on which no page depends can be removed", cuts_the_wal_on_which_no_page_depends },
    { "a rewound server lacks WAL until it accepts connections",
      a_rewound_server_lacks_wal_until_it_accepts_connections },
    { "files that have changed since a list was made are removed", removes_files_that_have_changed },
    { "a segment switch ends with its segment", a_switch_ends_with_its_segment },
    { "names of segments", names_segments },
    { "the timeline that a promotion has led to", finds_the_timeline_of_a_promotion },
    { "a newer timeline counts once something of it is on disk", follows_a_newer_timeline_on_disk },
    { "segments left by a rewind or by another server do not count", does_not_follow_what_a_rewind_left },
    { "a position at the switch belongs to the older timeline", tells_the_timeline_of_a_position },
    { "placeholders fill the gap, and go when nothing follows them", reserves_numbers_and_gives_them_back },
    { "thousands of placeholders take one file", thousands_of_numbers_take_one_file },

    { "the history of ten thousand promotions", reads_the_history_of_ten_thousand_promotions },
    { "a number that is taken or not above is refused", refuses_numbers_that_cannot_be },
};

const struct unit_suite suite_pg_wal = UNIT_SUITE("pg_wal", tests);
