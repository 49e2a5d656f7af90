/* wal_pages.c - see wal_pages.h. */
#include "pg/files/wal_pages.h"

#include "base/file.h"
#include "pg/files/wal.h"

#define NO_WAL UINT64_MAX

struct path segment_path(const struct segments *segments, uint64_t at)
{
    return wal_path(segments->data_directory, segments->timeline, (struct lsn){ at }, segments->bytes);
}

int page_read(const struct segments *segments, uint64_t at, uint8_t ret_page[PAGE_BYTES], struct err *err)
{
    return file_read_at(segment_path(segments, at).text, at % segments->bytes, ret_page, PAGE_BYTES, err);
}

bool page_is_at(const uint8_t *page, uint64_t at)
{
    return memcmp(page + PAGE_ADDRESS, &at, sizeof at) == 0;
}

static uint64_t record_aligned(uint64_t length)
{
    return (length + 7) / 8 * 8;
}

/* That record is only a header. */
bool page_may_switch(const uint8_t *page, bool first)
{
    uint64_t continued = u32_at(page, PAGE_CONTINUED);
    bool switches = continued > 0 && continued < RECORD_HEADER_BYTES;
    uint64_t at = (first ? PAGE_HEADER_FIRST_BYTES : PAGE_HEADER_BYTES) + record_aligned(continued);

    while (at + RECORD_HEADER_BYTES <= PAGE_BYTES && u32_at(page, at) != 0) {
        switches = page[at + RECORD_MANAGER] == MANAGER_XLOG && (page[at + RECORD_INFO] & INFO_MASK) == INFO_SWITCH;
        at += record_aligned(u32_at(page, at));
    }
    return switches;
}

static uint64_t page_of(uint64_t at)
{
    return at - at % PAGE_BYTES;
}

/* Reads a page. Returns where the record ends that it continues: at the page itself, if there is none. Or NO_WAL. */
static uint64_t page_open(const struct segments *segments, uint64_t at, uint8_t ret_page[PAGE_BYTES])
{
    if (page_read(segments, at, ret_page, NULL) < 0 || !page_is_at(ret_page, at))
        return NO_WAL;
    return wal_record_end(at, record_aligned(u32_at(ret_page, PAGE_CONTINUED)), segments->bytes);
}

/* The first page of the row that ends with `last`, and for which page_open() says `same`. No page before `first`. */
static uint64_t pages_find_row(const struct segments *segments, uint64_t first, uint64_t last, uint64_t same)
{
    uint8_t page[PAGE_BYTES];

    while (first < last) {
        uint64_t middle = page_of(first + (last - first) / 2);
        if (page_open(segments, middle, page) == same)
            last = middle;
        else
            first = middle + PAGE_BYTES;
    }
    return last;
}

/* Where in its page the record begins that follows this end of a record. */
static size_t record_offset(const struct segments *segments, uint64_t end)
{
    return (wal_record_end(end, 1, segments->bytes) - 1) % PAGE_BYTES;
}

/* If nothing but zeroes follows this page's last record, that must be a switch, which ends with the segment. */
static struct lsn page_find_switch(const struct segments *segments, uint64_t at)
{
    uint8_t page[PAGE_BYTES];
    bool switches = page_open(segments, at, page) != NO_WAL && page_may_switch(page, at % segments->bytes == 0);

    return (struct lsn){ switches ? at - at % segments->bytes + segments->bytes : 0 };
}

struct lsn wal_pages_whole_end(const struct segments *segments, struct lsn from, struct lsn till)
{
    uint8_t page[PAGE_BYTES];
    uint64_t at = page_of(till.at - 1);
    uint64_t end = page_open(segments, at, page);

    assert(from.at < till.at);
    if (end == NO_WAL) {
        uint64_t zeroes = pages_find_row(segments, at - at % segments->bytes, at, NO_WAL);
        return zeroes % segments->bytes == 0 ? (struct lsn){ 0 } : page_find_switch(segments, zeroes - PAGE_BYTES);
    }
    /* The page lies within a long record, which begins in the page before all such. */
    if (end > till.at) {
        at = pages_find_row(segments, page_of(from.at), at, end) - PAGE_BYTES;
        end = page_open(segments, at, page);
    }
    while (end < till.at && page_of(end) == at) {
        uint32_t length = u32_at(page, record_offset(segments, end));
        if (length < RECORD_HEADER_BYTES)
            return page_find_switch(segments, at);
        uint64_t next = wal_record_end(end, record_aligned(length), segments->bytes);
        if (next > till.at)
            return (struct lsn){ end };
        end = next;
    }
    return (struct lsn){ end == till.at ? end : 0 };
}

/* Walks the records that begin on this page, from the end of a record to the byte at `at`. Returns the last one, or 0.
 */
static uint64_t page_find_start(const struct segments *segments, const uint8_t *page, uint64_t end, uint64_t at)
{
    uint64_t start = 0;

    while (end <= at && page_is_at(page, page_of(end))) {
        const size_t offset = record_offset(segments, end);
        if (u32_at(page, offset) < RECORD_HEADER_BYTES)
            break;
        start = page_of(end) + offset;
        end = wal_record_end(end, record_aligned(u32_at(page, offset)), segments->bytes);
    }
    return start;
}

struct lsn wal_pages_record_start(const struct segments *segments, uint64_t at)
{
    uint8_t page[PAGE_BYTES];
    uint64_t begin = page_of(at);
    uint64_t end = page_open(segments, begin, page);

    if (end == NO_WAL) {
        begin = pages_find_row(segments, begin - begin % segments->bytes, begin, NO_WAL) - PAGE_BYTES;
        end = page_open(segments, begin, page);
    }
    const uint64_t start = page_find_start(segments, page, end, at);
    if (start != 0 || end == NO_WAL || end == begin)
        return (struct lsn){ start };
    /* The record begins on an earlier page. The search widens step by step, because most records are short. */
    uint64_t step = PAGE_BYTES;
    for (; step <= begin && page_open(segments, begin - step, page) == end; step *= 2)
        begin -= step;
    begin = pages_find_row(segments, step <= begin ? begin - step + PAGE_BYTES : 0, begin, end) - PAGE_BYTES;
    end = page_open(segments, begin, page);
    return (struct lsn){ page_find_start(segments, page, end, at) };
}

/* Behind the end of WAL, a page may still have the bytes of an old segment. They seldom point to the record before. */
static bool record_may_follow(const uint8_t *page, size_t offset, struct lsn end)
{
    uint32_t length = u32_at(page, offset);
    uint64_t previous = end.at - 1;

    if (offset + RECORD_PREVIOUS + sizeof previous <= PAGE_BYTES)
        memcpy(&previous, page + offset + RECORD_PREVIOUS, sizeof previous);
    return length >= RECORD_HEADER_BYTES && length <= RECORD_BYTES_MAX && previous != 0 && previous < end.at;
}

struct lsn wal_pages_torn_end(const struct segments *segments, struct lsn end, uint64_t unit)
{
    uint8_t page[PAGE_BYTES];
    const size_t offset = record_offset(segments, end.at);
    const uint64_t border = end.at - end.at % unit + unit;

    bool torn = page_open(segments, page_of(end.at), page) != NO_WAL && record_may_follow(page, offset, end) &&
                wal_record_end(end.at, u32_at(page, offset), segments->bytes) > border &&
                page_open(segments, border - PAGE_BYTES, page) != NO_WAL;
    return (struct lsn){ torn ? border : 0 };
}
