/* test_wal_pages.c - wherever received WAL ends, its last whole record is found, and a torn one behind it. */
#include "host_files.h"

#include "pg/files/wal.h"
#include "pg/files/wal_pages.h"
#include "seeded.h"

#define SEGMENT ((uint64_t)HOST_SEGMENT_BYTES)
#define PAGE ((uint64_t)PAGE_BYTES)
#define START (3 * SEGMENT)
#define SEGMENTS 4
#define RECORDS_MAX 4096

static uint8_t wal[SEGMENTS * SEGMENT]; /* from START on */
static struct {
    uint64_t bytes_end; /* where its own bytes end */
    uint64_t end;       /* where the next one begins: a switch fills its segment up */
} records[RECORDS_MAX];
static size_t count;
static char data[PATH_SIZE];
static const struct segments segments = { data, { 1 }, SEGMENT };

/* Puts a record behind the last one, as XLogInsertRecord() does. Returns false if it has no room. */
static bool add_record(uint32_t length, bool switches)
{
    uint64_t at = count > 0 ? records[count - 1].end : START;
    uint8_t header[RECORD_HEADER_BYTES] = { 0 };
    const uint64_t previous = at - 8;

    if (count == RECORDS_MAX || at + length + (length / 256) + PAGE >= START + sizeof wal)
        return false;
    memcpy(header, &length, sizeof length);
    memcpy(header + RECORD_PREVIOUS, &previous, sizeof previous);
    header[RECORD_INFO] = switches ? INFO_SWITCH : 0;
    header[RECORD_MANAGER] = !switches;
    for (uint32_t done = 0; done < length; done++) {
        if (at % PAGE == 0) {
            const uint32_t page[] = { 0xD110, 1, (uint32_t)at, 0, done > 0 ? length - done : 0, 0, 0, 0, 0, 0 };
            size_t size = at % SEGMENT ? PAGE_HEADER_BYTES : PAGE_HEADER_FIRST_BYTES;
            memcpy(wal + (at - START), page, size);
            at += size;
        }
        wal[at++ - START] = done < sizeof header ? header[done] : 'x';
    }
    records[count].bytes_end = (at + 7) / 8 * 8;
    records[count].end = switches ? (at + SEGMENT - 1) / SEGMENT * SEGMENT : records[count].bytes_end;
    count++;
    return true;
}

static void begin_wal(const char *name)
{
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    host_make_directory("data");
    host_make_directory("data/pg_wal");
    host_path("data", data);
    memset(wal, 0, sizeof wal);
    count = 0;
}

/* The standby has the WAL up to `till`. Behind that its segment has what an earlier one has left. */
static void receive(uint64_t till)
{
    static uint8_t file[SEGMENT];
    char path[NAME_SIZE];

    for (uint64_t at = START; at < till; at += SEGMENT) {
        memset(file, 0xEE, sizeof file);
        memcpy(file, wal + (at - START), till - at < SEGMENT ? till - at : SEGMENT);
        (void)snprintf(path, sizeof path, "data/pg_wal/%s",
                       wal_file_name(segments.timeline, (struct lsn){ at }, SEGMENT).text);
        host_put_bytes(path, file, SEGMENT, 0600);
    }
}

static uint64_t whole_end(uint64_t from, uint64_t till)
{
    return wal_pages_whole_end(&segments, (struct lsn){ from }, (struct lsn){ till }).at;
}

static uint64_t torn_end(uint64_t end, uint64_t unit)
{
    return wal_pages_torn_end(&segments, (struct lsn){ end }, unit).at;
}

static void add_any_records(struct rand *chance)
{
    static const uint32_t longest[] = { 200, 200, 200, 200, 9000, 9000, 60000 };
    bool more = add_record(100, false);

    while (more) {
        uint64_t kind = rand_below(chance, 200);
        uint32_t room = (uint32_t)(PAGE - records[count - 1].end % PAGE);
        if (kind == 0)
            more = add_record(RECORD_HEADER_BYTES, true);
        else if (kind == 1)
            more = add_record((uint32_t)rand_below(chance, 2 * SEGMENT) + 32, false);
        else if (kind < 30 && room > 64 && room < PAGE) /* the next one begins with a page, or its header is split */
            more = add_record(room - 8 * (uint32_t)rand_below(chance, 3), false);
        else
            more = add_record((uint32_t)rand_below(chance, longest[kind % ARRAY_LEN(longest)]) + 26, false);
    }
}

/* A primary sends up to the end of a page, or of a record. Replay may be anywhere before. */
static void each_position_leads_to_the_last_whole_record(void)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct rand chance = { seed };
        size_t whole = 0;
        unsigned wrong = 0;

        begin_wal(path_of("any-%" PRIu64, seed).text);
        add_any_records(&chance);
        receive(records[count - 1].end);
        for (size_t i = 1; i < count; i++)
            wrong += whole_end(records[rand_below(&chance, i)].end, records[i].end) != records[i].end;
        for (uint64_t till = START + PAGE; till < records[count - 1].end; till += PAGE) {
            while (whole + 1 < count && records[whole + 1].bytes_end <= till)
                whole++;
            uint64_t from = records[rand_below(&chance, whole + 1)].end;
            uint64_t found = from < till ? whole_end(from, till) : from;
            wrong += found != records[whole].end && !(found == till && till == records[whole].bytes_end);
        }
        CU_ASSERT_EQUAL(wrong, 0);
    }
}

static void a_position_that_the_files_lack_does_not_count(void)
{
    begin_wal("lacking");
    (void)add_record(100, false);
    (void)add_record(20000, false);
    receive(records[1].end);
    CU_ASSERT_EQUAL(whole_end(records[0].end, records[1].end), records[1].end);
    CU_ASSERT_EQUAL(whole_end(records[0].end, START + 8 * PAGE), 0);
    CU_ASSERT_EQUAL(whole_end(records[0].end, START + SEGMENT), 0);
    CU_ASSERT_EQUAL(whole_end(records[0].end, START + SEGMENT + PAGE), 0);
}

static void a_torn_record_counts_from_the_border_that_it_reaches(void)
{
    begin_wal("torn");
    (void)add_record(100, false);
    (void)add_record((uint32_t)SEGMENT + 50000, false);
    const uint64_t end = records[0].end;

    receive(end);
    CU_ASSERT_EQUAL(torn_end(end, PAGE), 0);
    receive(START + 3 * PAGE);
    CU_ASSERT_EQUAL(torn_end(end, PAGE), START + PAGE);
    CU_ASSERT_EQUAL(torn_end(end, SEGMENT), 0);
    receive(START + SEGMENT);
    CU_ASSERT_EQUAL(torn_end(end, SEGMENT), START + SEGMENT);
    CU_ASSERT_EQUAL(whole_end(end, START + SEGMENT), end);
    receive(records[1].end);
    CU_ASSERT_EQUAL(torn_end(records[1].end, PAGE), 0);
}

static const struct unit_test tests[] = {
    { "each position leads to the last whole record", each_position_leads_to_the_last_whole_record },
    { "a position that the files lack does not count", a_position_that_the_files_lack_does_not_count },
    { "a torn record counts from the border that it reaches", a_torn_record_counts_from_the_border_that_it_reaches },
};
const struct unit_suite suite_wal_pages = UNIT_SUITE("wal_pages", tests);
