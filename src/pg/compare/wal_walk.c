/* wal_walk.c - see wal_walk.h. */
#include "pg/compare/wal_walk.h"

#include <stdlib.h>

#include "base/crc.h"
#include "core/wal/wal_files.h"
#include "pg/files/wal.h"
#include "pg/files/wal_pages.h"

#define CHUNK_BYTES_MAX (1U << 20)
#define RECORD_ALIGNMENT 8

void wal_walk_release(struct wal_walk *walk)
{
    buf_release(&walk->record);
    free(walk->chunk);
    walk->chunk = NULL;
}

uint64_t wal_walk_start(const struct side *side, uint64_t end)
{
    end += -end % RECORD_ALIGNMENT;
    if (end % PAGE_BYTES != 0)
        return end;
    return end + (end % side->control.segment_bytes == 0 ? PAGE_HEADER_FIRST_BYTES : PAGE_HEADER_BYTES);
}

/* Returns the page that begins here, or NULL. The reads grow, so a look at the end of the WAL is cheap. */
static const uint8_t *walk_read_page(struct wal_walk *walk, uint64_t at)
{
    struct side *side = walk->side;
    const uint64_t segment_bytes = side->control.segment_bytes;

    if (at < walk->chunk_at || at + PAGE_BYTES > walk->chunk_at + walk->chunk_length) {
        const struct lsn segment_end = { at - at % segment_bytes + segment_bytes };
        const struct timeline timeline = history_timeline_at(&side->history, side->timeline, segment_end);
        const struct path path = path_of("pg_wal/%s", wal_file_name(timeline, (struct lsn){ at }, segment_bytes).text);
        const size_t wanted = walk->chunk_length < CHUNK_BYTES_MAX / 4 ? walk->chunk_length * 4 : CHUNK_BYTES_MAX;
        if (!walk->chunk)
            walk->chunk = malloc(CHUNK_BYTES_MAX);
        assert(walk->chunk);
        walk->chunk_at = at;
        walk->chunk_length =
            side_read(side, path.text, at % segment_bytes, walk->chunk, wanted < PAGE_BYTES ? PAGE_BYTES : wanted);
        if (walk->chunk_length < PAGE_BYTES)
            return NULL;
    }
    const uint8_t *page = walk->chunk + (at - walk->chunk_at);
    return page_is_known(page) && page_is_at(page, at) ? page : NULL;
}

/* Copies the record at *start into walk->record, and returns its end, or 0. *start passes an abandoned record. */
static uint64_t walk_gather(struct wal_walk *walk, uint64_t *start)
{
    struct buf *record = &walk->record;
    uint64_t at = *start;
    uint32_t length = 0;

    record->max = RECORD_BYTES_MAX;
    record->length = 0;
    for (;;) {
        const uint8_t *page = walk_read_page(walk, at - at % PAGE_BYTES);
        if (!page)
            return 0;
        /* A server that has crashed within a record begins a new one on the next page. */
        if (record->length > 0 && u32_at(page, PAGE_CONTINUED) == 0) {
            record->length = 0;
            *start = at;
        }
        if (record->length == 0)
            length = u32_at(page, at % PAGE_BYTES);
        else if (u32_at(page, PAGE_CONTINUED) != length - record->length)
            return 0;
        if (length < RECORD_HEADER_BYTES || length > RECORD_BYTES_MAX)
            return 0;
        const size_t room = PAGE_BYTES - at % PAGE_BYTES;
        const size_t part = length - record->length < room ? length - record->length : room;
        buf_put(record, page + at % PAGE_BYTES, part);
        assert(!record->failed);
        if (record->length == length)
            return at + part;
        at = wal_walk_start(walk->side, at + part);
    }
}

/* Reads the header of one block, and returns how many bytes its image and its data take later in the record. */
static size_t walk_take_reference(struct cursor *cursor, unsigned major, struct reference *reference, bool *ret_is_main)
{
    const uint8_t flags = cursor_u8(cursor);
    uint16_t data_bytes;
    uint16_t image[2] = { 0 }; /* its length, and where its hole is */

    cursor_get(cursor, &data_bytes, sizeof data_bytes);
    reference->has_image = flags & REFERENCE_HAS_IMAGE;
    if (reference->has_image) {
        cursor_get(cursor, image, sizeof image);
        const uint8_t kind = cursor_u8(cursor);
        if (kind & IMAGE_HAS_HOLE && kind & IMAGE_IS_COMPRESSED(major))
            (void)cursor_u16(cursor);
    }
    if (!(flags & REFERENCE_SAME_RELATION))
        cursor_get(cursor, &reference->relation, sizeof reference->relation);
    cursor_get(cursor, &reference->block, sizeof reference->block);
    *ret_is_main = (flags & REFERENCE_FORK_MASK) == 0;
    return (size_t)data_bytes + image[0];
}

/* False: the headers do not add up to the record. */
static bool walk_decode(const struct buf *record, unsigned major, struct wal_entry *entry)
{
    struct cursor cursor = cursor_of(record->bytes + RECORD_HEADER_BYTES, record->length - RECORD_HEADER_BYTES);
    struct reference reference = { 0 };
    size_t payload_bytes = 0;
    uint32_t data_bytes = 0;
    bool is_main;

    entry->reference_count = 0;
    while (!cursor.failed && data_bytes == 0 && cursor.at + payload_bytes < cursor.length) {
        const uint8_t id = cursor_u8(&cursor);
        if (id == DATA_SHORT) {
            data_bytes = cursor_u8(&cursor);
        } else if (id == DATA_LONG) {
            cursor_get(&cursor, &data_bytes, sizeof data_bytes);
        } else if (id == DATA_ORIGIN || id == DATA_TOP) {
            (void)(id == DATA_TOP ? cursor_u32(&cursor) : cursor_u16(&cursor));
        } else if (id <= REFERENCE_ID_MAX && entry->reference_count <= REFERENCE_ID_MAX) {
            payload_bytes += walk_take_reference(&cursor, major, &reference, &is_main);
            reference.is_first = id == 0;
            if (is_main)
                entry->references[entry->reference_count++] = reference;
        } else {
            return false;
        }
    }
    if (cursor.failed || cursor.at + payload_bytes + data_bytes != cursor.length)
        return false;
    entry->data = cursor_of(record->bytes + record->length - data_bytes, data_bytes);
    return true;
}

/* The end of a running server's WAL may have half a record. That matters only where its data is read. */
static bool walk_is_whole(const struct buf *record, const struct wal_entry *entry)
{
    if (entry->manager != MANAGER_TRANSACTION && entry->manager != MANAGER_STORAGE &&
        entry->manager != MANAGER_DATABASE)
        return true;
    const uint32_t sum = crc_of(record->bytes + RECORD_HEADER_BYTES, record->length - RECORD_HEADER_BYTES);
    return crc_add(sum, record->bytes, RECORD_CHECKSUM) == u32_at(record->bytes, RECORD_CHECKSUM);
}

static bool walk_read_entry(struct wal_walk *walk, struct wal_entry *entry)
{
    const uint64_t segment_bytes = walk->side->control.segment_bytes;

    entry->start = walk->next;
    uint64_t end = walk_gather(walk, &entry->start);
    if (end == 0)
        return false;
    const uint8_t *header = walk->record.bytes;
    entry->previous = u64_at(header, RECORD_PREVIOUS);
    entry->xid = u32_at(header, RECORD_XID);
    entry->manager = header[RECORD_MANAGER];
    entry->info = header[RECORD_INFO] & INFO_MASK;
    if ((walk->previous ? entry->previous != walk->previous : entry->previous >= entry->start) ||
        !walk_decode(&walk->record, walk->side->major, entry) || !walk_is_whole(&walk->record, entry))
        return false;
    if (entry->manager == MANAGER_XLOG && entry->info == INFO_SWITCH)
        end += -end % segment_bytes;
    walk->previous = entry->start;
    walk->next = wal_walk_start(walk->side, end);
    return true;
}

bool wal_walk_next(struct wal_walk *walk, struct wal_entry *ret_entry)
{
    if (walk_read_entry(walk, ret_entry))
        return true;
    walk->chunk_length = 0;
    return false;
}
