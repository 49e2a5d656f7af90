/* wal_lookup.c - see wal_lookup.h. */
#include "pg/files/wal_lookup.h"

#include "base/crc.h"
#include "base/file.h"
#include "pg/files/wal.h"

#define VERIFIED_BYTES_MAX 65536 /* the checksum of a longer record is taken on trust, because the event loop waits */
#define IDLE_RECORDS_MAX 256     /* a promotion waits for this search */

static enum lookup_result lookup_read(const struct segments *segments, uint64_t at, void *ret_bytes, size_t length)
{
    int failed = file_read_at(segment_path(segments, at).text, at % segments->bytes, ret_bytes, length, NULL);

    if (failed == -(int)ERR_NOT_FOUND)
        return LOOKUP_MISSING;
    if (failed == -(int)ERR_CORRUPT)
        return LOOKUP_INVALID;
    return failed ? LOOKUP_UNKNOWN : LOOKUP_FOUND;
}

enum lookup_result wal_lookup_segment(const struct segments *segments, uint64_t at)
{
    const uint64_t begin = at - at % segments->bytes;
    uint8_t header[PAGE_HEADER_FIRST_BYTES];

    enum lookup_result result = lookup_read(segments, begin, header, sizeof header);
    if (result != LOOKUP_FOUND)
        return result;
    if (u64_at(header, 0) == 0)
        return LOOKUP_INVALID;
    /* The server may be newer than this program, encrypt its WAL, or be built with another page size. */
    if (!page_is_known(header) || u32_at(header, PAGE_BLOCK_BYTES) != PAGE_BYTES)
        return LOOKUP_UNKNOWN;
    return page_is_at(header, begin) ? LOOKUP_FOUND : LOOKUP_INVALID;
}

/* Returns whether the first segment after this position begins a new WAL, as that of pg_resetwal does. */
static bool lookup_is_reset(const struct segments *segments, uint64_t at)
{
    uint8_t start[PAGE_HEADER_FIRST_BYTES + RECORD_HEADER_BYTES];
    const uint8_t *record = start + PAGE_HEADER_FIRST_BYTES;
    uint64_t first = UINT64_MAX;
    AUTO(folder) files = folder_of(path_of("%s/pg_wal", segments->data_directory).text);

    while (folder_next(&files)) {
        struct lsn begin;
        if (wal_file_is_segment(files.name) && wal_file_position(files.name, segments->bytes, &begin) &&
            begin.at > at && begin.at < first)
            first = begin.at;
    }
    return first != UINT64_MAX && wal_lookup_segment(segments, first) == LOOKUP_FOUND &&
           lookup_read(segments, first, start, sizeof start) == LOOKUP_FOUND && u32_at(start, PAGE_CONTINUED) == 0 &&
           u32_at(record, 0) > RECORD_HEADER_BYTES && u64_at(record, RECORD_PREVIOUS) == 0;
}

/* Copies the first bytes of the record at `start`, without the page headers between them. */
static enum lookup_result lookup_gather(const struct segments *segments, uint64_t start, uint8_t *ret_bytes,
                                        size_t length)
{
    uint8_t page[PAGE_BYTES];

    for (size_t done = 0; done < length;) {
        const uint64_t at = wal_record_end(start, done + 1, segments->bytes) - 1;
        const size_t offset = at % PAGE_BYTES;
        const size_t part = length - done < PAGE_BYTES - offset ? length - done : PAGE_BYTES - offset;
        if (lookup_read(segments, at - offset, page, sizeof page) != LOOKUP_FOUND)
            return LOOKUP_UNKNOWN;
        if (!page_is_at(page, at - offset))
            return LOOKUP_INVALID;
        /* A primary that has crashed within a record abandons it, and begins a new one on this page. */
        if (done > 0 && u32_at(page, PAGE_CONTINUED) == 0)
            return LOOKUP_UNKNOWN;
        memcpy(ret_bytes + done, page + offset, part);
        done += part;
    }
    return LOOKUP_FOUND;
}

/* Behind the end of the WAL, a recycled segment has valid old records. They link to much earlier positions. */
static bool lookup_is_linked(const struct segments *segments, uint64_t start, uint64_t previous)
{
    struct lsn end;

    if (previous >= start)
        return false;
    return start - previous < segments->bytes || start % PAGE_BYTES <= PAGE_HEADER_FIRST_BYTES ||
           (wal_read_record_end(segments->data_directory, segments->timeline, (struct lsn){ previous }, segments->bytes,
                                &end, NULL) == 0 &&
            end.at == start);
}

static enum lookup_result lookup_verify(const struct segments *segments, uint64_t start, struct wal_record *ret_record,
                                        struct lsn *ret_shutdown)
{
    uint8_t bytes[VERIFIED_BYTES_MAX];

    enum lookup_result result = lookup_gather(segments, start, bytes, RECORD_HEADER_BYTES);
    if (result != LOOKUP_FOUND)
        return result;
    const uint32_t length = u32_at(bytes, 0);
    if (length < RECORD_HEADER_BYTES || length > RECORD_BYTES_MAX)
        return LOOKUP_INVALID;
    *ret_record = (struct wal_record){ .timeline = segments->timeline, .checksum = u32_at(bytes, RECORD_CHECKSUM) };
    if (bytes[RECORD_MANAGER] == MANAGER_XLOG && (bytes[RECORD_INFO] & INFO_MASK) == INFO_SHUTDOWN)
        ret_shutdown->at = start;
    if (!lookup_is_linked(segments, start, u64_at(bytes, RECORD_PREVIOUS)) ||
        wal_read_record_end(segments->data_directory, segments->timeline, (struct lsn){ start }, segments->bytes,
                            &ret_record->end, NULL) < 0)
        return LOOKUP_UNKNOWN;
    if (length > sizeof bytes) {
        /* The header of its last page confirms the length. */
        const struct lsn whole = wal_pages_whole_end(segments, (struct lsn){ start }, ret_record->end);
        return whole.at == ret_record->end.at ? LOOKUP_FOUND : LOOKUP_UNKNOWN;
    }
    result = lookup_gather(segments, start, bytes, length);
    if (result != LOOKUP_FOUND)
        return result;
    const uint32_t checksum = crc_of(bytes + RECORD_HEADER_BYTES, length - RECORD_HEADER_BYTES);
    return crc_add(checksum, bytes, RECORD_CHECKSUM) == ret_record->checksum ? LOOKUP_FOUND : LOOKUP_INVALID;
}

struct wal_lookup wal_lookup_record(const struct segments *segments, struct lsn end)
{
    struct wal_record record = { 0 };
    struct lsn shutdown = { 0 };

    if (end.at == 0 || segments->bytes == 0)
        return (struct wal_lookup){ .result = LOOKUP_UNKNOWN };
    enum lookup_result result = wal_lookup_segment(segments, end.at - 1);
    if (result == LOOKUP_MISSING && lookup_is_reset(segments, end.at - 1))
        result = LOOKUP_RESET;
    if (result == LOOKUP_FOUND) {
        const struct lsn start = wal_pages_record_start(segments, end.at - 1);
        result = start.at != 0 ? lookup_verify(segments, start.at, &record, &shutdown) : LOOKUP_UNKNOWN;
    }
    if (result == LOOKUP_FOUND && record.end.at < end.at)
        result = LOOKUP_INVALID; /* the valid WAL ends before that position */
    if (result != LOOKUP_FOUND)
        return (struct wal_lookup){ .result = result };
    return (struct wal_lookup){ .result = LOOKUP_FOUND, .record = record, .shutdown = shutdown };
}

/* Returns whether the record with this header lists the running transactions, and there were none. */
static bool lookup_is_idle(const struct segments *segments, uint64_t start, const uint8_t *header)
{
    uint8_t bytes[RECORD_HEADER_BYTES + 2 + RUNNING_OLDEST_XID + sizeof(uint32_t)];
    const uint8_t *data = bytes + RECORD_HEADER_BYTES + 2;

    return header[RECORD_MANAGER] == MANAGER_STANDBY && (header[RECORD_INFO] & INFO_MASK) == INFO_RUNNING &&
           lookup_gather(segments, start, bytes, sizeof bytes) == LOOKUP_FOUND &&
           bytes[RECORD_HEADER_BYTES] == DATA_SHORT &&
           u32_at(data, RUNNING_OLDEST_XID) == u32_at(data, RUNNING_NEXT_XID);
}

bool wal_lookup_idle(const struct segments *segments, const struct history *history, struct lsn from,
                     struct lsn confirmed, struct lsn end)
{
    struct segments files = *segments;
    uint64_t previous = 0;

    for (uint32_t i = 0; i < IDLE_RECORDS_MAX && files.bytes != 0 && from.at < end.at; i++) {
        const struct lsn start = { wal_record_end(from.at, 1, files.bytes) - 1 };
        const struct lsn segment_end = { start.at - start.at % files.bytes + files.bytes };
        uint8_t header[RECORD_HEADER_BYTES];
        files.timeline = history_timeline_at(history, segments->timeline, segment_end);
        if (lookup_gather(&files, start.at, header, sizeof header) != LOOKUP_FOUND ||
            (i > 0 && u64_at(header, RECORD_PREVIOUS) != previous) ||
            wal_read_record_end(files.data_directory, files.timeline, start, files.bytes, &from, NULL) < 0)
            return false;
        if (header[RECORD_MANAGER] == MANAGER_TRANSACTION && start.at >= confirmed.at)
            return false;
        if (lookup_is_idle(&files, start.at, header))
            return true;
        previous = start.at;
    }
    return false;
}
