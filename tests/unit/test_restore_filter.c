/* test_restore_filter.c - a copy from the archive replaces a file in pg_wal only if it has all valid WAL of it (G3.18).
 */
#include "host_files.h"

#include "base/crc.h"
#include "pg/files/formats.h"
#include "pg/files/restore_filter.h"

#define SEGMENT ((size_t)HOST_SEGMENT_BYTES)
/* This name means the same position with any size of a segment, so a short copy looks like valid WAL. */
#define START (UINT64_C(1) << 32)
#define NAME "000000010000000100000000"
#define RECORD_BYTES 3000 /* so that the third record crosses the border of a page */
#define HISTORY "1\t0/300100\tno recovery target specified\n"

/* What a segment file has. Records are numbered from 1, and 0 means none. */
struct content {
    unsigned records;
    unsigned forked_at;  /* from this record on, the data is that of another server */
    unsigned damaged_at; /* a bit of this record is flipped */
    unsigned torn_at;    /* only the first half of this record is there */
    bool recycled;       /* the rest has the WAL of an earlier segment, and not zeroes */
    size_t missing;      /* bytes that the file lacks at its end */
};

/* Writes one record as XLogInsertRecord() does, with a header on each new page. Returns the offset behind it. */
static size_t put_record(uint8_t *file, uint64_t start, size_t at, uint64_t previous, uint8_t data, uint32_t kept)
{
    uint8_t record[RECORD_BYTES];
    const uint32_t length = sizeof record;

    memset(record, data, sizeof record);
    memcpy(record, &length, sizeof length);
    memcpy(record + RECORD_PREVIOUS, &previous, sizeof previous);
    uint32_t checksum = crc_add(0, record + RECORD_HEADER_BYTES, length - RECORD_HEADER_BYTES);
    checksum = crc_add(checksum, record, RECORD_CHECKSUM);
    memcpy(record + RECORD_CHECKSUM, &checksum, sizeof checksum);
    for (uint32_t done = 0; done < kept; done++) {
        if (at % PAGE_BYTES == 0) {
            const uint32_t page[] = { PAGE_MAGIC_FIRST, 1, (uint32_t)(start + at), (uint32_t)(start >> 32),
                                      length - done,    0 };
            memcpy(file + at, page, sizeof page);
            at += sizeof page;
        }
        file[at++] = record[done];
    }
    return at;
}

static void put_wal(uint8_t *file, uint64_t start, const struct content *content)
{
    const uint32_t page[PAGE_HEADER_FIRST_BYTES / 4] = { PAGE_MAGIC_FIRST, 1, (uint32_t)start,
                                                         (uint32_t)(start >> 32) };
    uint64_t previous = start - RECORD_BYTES;
    size_t at = sizeof page;

    if (content->records > 0)
        memcpy(file, page, sizeof page);
    for (unsigned no = 1; no <= content->records; no++) {
        const bool forked = content->forked_at != 0 && no >= content->forked_at;
        const size_t end = put_record(file, start, at, previous, forked ? 'y' : 'x',
                                      no == content->torn_at ? RECORD_BYTES / 2 : RECORD_BYTES);
        file[end - 1] ^= no == content->damaged_at;
        previous = start + at;
        at = end;
    }
}

static void put_segment(const char *name, const struct content *content)
{
    static uint8_t file[SEGMENT];

    memset(file, 0, sizeof file);
    if (content->recycled)
        put_wal(file, START - 2 * SEGMENT, &(struct content){ .records = 20 });
    put_wal(file, START, content);
    host_put_bytes(name, file, sizeof file - content->missing, 0600);
}

static void begin_folder(const char *name)
{
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
}

static bool accepts(const char *name)
{
    char copy[PATH_SIZE];

    host_path("RECOVERYXLOG", copy);
    return restore_filter_accepts(name, copy);
}

static void a_segment_is_replaced_only_by_all_of_its_wal(void)
{
    static const struct {
        const char *what;
        struct content own, copy;
        bool accepted;
    } cases[] = {
        { "equal", { .records = 5 }, { .records = 5 }, true },
        { "one record more", { .records = 5 }, { .records = 6 }, true },
        { "one record less", { .records = 6 }, { .records = 5 }, false },
        { "own file empty", { .records = 0 }, { .records = 1 }, true },
        { "copy empty", { .records = 1 }, { .records = 0 }, false },
        { "more, over old records", { .records = 4, .recycled = true }, { .records = 5 }, true },
        { "less, before old records", { .records = 5 }, { .records = 4, .recycled = true }, false },
        { "own record torn", { .records = 4, .torn_at = 4 }, { .records = 4 }, true },
        { "copy's record torn", { .records = 4 }, { .records = 4, .torn_at = 4 }, false },
        { "own record damaged", { .records = 5, .damaged_at = 2 }, { .records = 5 }, true },
        { "longer copy damaged", { .records = 5 }, { .records = 9, .damaged_at = 2 }, false },
        { "own damage across pages", { .records = 5, .damaged_at = 3 }, { .records = 5 }, true },
        { "copy's damage across pages", { .records = 5 }, { .records = 5, .damaged_at = 3 }, false },
        { "copy damaged behind own WAL", { .records = 5 }, { .records = 9, .damaged_at = 8 }, true },
        { "invalid in both", { .records = 4, .torn_at = 4 }, { .records = 4, .damaged_at = 4 }, false },
        { "valid in both", { .records = 5 }, { .records = 9, .forked_at = 5 }, false },
        { "another server's WAL only behind own", { .records = 5 }, { .records = 9, .forked_at = 6 }, true },
        { "copy unfinished", { .records = 5 }, { .records = 9, .missing = SEGMENT / 2 }, false },
        { "own file unfinished", { .records = 5, .missing = SEGMENT / 2 }, { .records = 9 }, true },
    };

    begin_folder("segments");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        put_segment(NAME, &cases[i].own);
        put_segment("RECOVERYXLOG", &cases[i].copy);
        const bool accepted = accepts(NAME);
        if (accepted != cases[i].accepted)
            printf("\n%s: %s\n", cases[i].what, accepted ? "accepted" : "refused");
        CU_ASSERT_EQUAL(accepted, cases[i].accepted);
    }
}

static void only_a_missing_file_is_replaced_unseen(void)
{
    begin_folder("missing");
    put_segment(NAME, &(struct content){ .records = 1 });
    CU_ASSERT_FALSE(accepts(NAME)); /* the command has left no copy */
    put_segment("RECOVERYXLOG", &(struct content){ .records = 5 });
    CU_ASSERT_TRUE(accepts("000000010000000000000004"));
    host_make_directory("000000010000000000000004"); /* it can be opened, but not read */
    CU_ASSERT_FALSE(accepts("000000010000000000000004"));
}

static void a_history_file_is_only_extended(void)
{
    begin_folder("history");
    host_put("00000003.history", HISTORY);
    host_put("RECOVERYXLOG", HISTORY);
    CU_ASSERT_TRUE(accepts("00000003.history"));
    host_put("RECOVERYXLOG", HISTORY "2\t0/300200\tno recovery target specified\n");
    CU_ASSERT_TRUE(accepts("00000003.history"));
    host_put("RECOVERYXLOG", "1\t0/300100\t");
    CU_ASSERT_FALSE(accepts("00000003.history"));
    host_put("RECOVERYXLOG", "1\t0/300108\tno recovery target specified\n2\t0/300200\tno recovery target specified\n");
    CU_ASSERT_FALSE(accepts("00000003.history"));
}

static const struct unit_test tests[] = {
    { "a segment is replaced only by all of its WAL", a_segment_is_replaced_only_by_all_of_its_wal },
    { "only a missing file is replaced unseen", only_a_missing_file_is_replaced_unseen },
    { "a history file is only extended", a_history_file_is_only_extended },
};
const struct unit_suite suite_restore_filter = UNIT_SUITE("restore_filter", tests);
