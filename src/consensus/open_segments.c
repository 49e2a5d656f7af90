/*
 * open_segments.c - tells damage in the open segments of the raft log from a write that a crash has interrupted.
 *
 * libraft cuts an open segment at its first bad batch, and says nothing. That is right for the last write, which nobody
 * was told of. Any other cut takes away entries that this member has confirmed, and a majority may depend on them.
 *
 * A segment is a u64 with its format, then batches, then zeros. A batch is the checksums of its header and of its data,
 * the header (u64 count, then for each entry u64 term, u32 type, u32 length), and the data.
 */
#include <stdlib.h>

#include "base/file.h"
#include "consensus/open_segments.h"
#include "consensus/private.h"

#define WORD 8
#define ENTRY_HEADER 16
#define SECTOR 512
#define SEGMENT_BYTES_MAX (64U << 20)
#define POLYNOMIAL 0x04C11DB7U

struct batch {
    bool header_good, data_good;
    bool cut;   /* the file ends within it. A segment gets its full size in advance, so no crash explains that */
    size_t end; /* by its header; 0: that cannot be a header */
};

enum segment_state { SEGMENT_UNUSED, SEGMENT_WHOLE, SEGMENT_TORN, SEGMENT_DAMAGED };

/* libraft's variant of CRC-32, which it does not export: highest bit first, and nothing is inverted. */
static uint32_t segment_checksum(const uint8_t *bytes, size_t length)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < length; i++) {
        sum ^= (uint32_t)bytes[i] << 24;
        for (int bit = 0; bit < 8; bit++)
            sum = sum >> 31 ? sum << 1 ^ POLYNOMIAL : sum << 1;
    }
    return sum;
}

static bool segment_is_zero(const struct buf *file, size_t from, size_t to)
{
    while (from < to && file->bytes[from] == 0)
        from++;
    return from >= to;
}

/* any_header: looks at the data also if the header is bad. */
static struct batch segment_read_batch(const struct buf *file, size_t at, bool any_header)
{
    struct cursor cursor = cursor_of(file->bytes + at, file->length - at);
    uint32_t header_sum = cursor_u32(&cursor);
    uint32_t data_sum = cursor_u32(&cursor);
    uint64_t count = cursor_u64(&cursor);
    uint64_t length = 0;

    if (cursor.failed || count == 0 || count > (cursor.length - cursor.at) / ENTRY_HEADER)
        return (struct batch){ .cut = cursor.failed || (count > 0 && count < SEGMENT_BYTES_MAX / ENTRY_HEADER) };
    for (uint64_t i = 0; i < count && length <= cursor.length; i++) {
        (void)cursor_u64(&cursor);
        (void)cursor_u32(&cursor);
        length += cursor_u32(&cursor);
    }
    if (length > cursor.length - cursor.at)
        return (struct batch){ .cut = true };
    struct batch batch = { .end = at + cursor.at + length };
    batch.header_good = segment_checksum(cursor.bytes + WORD, cursor.at - WORD) == header_sum;
    if (batch.header_good || (any_header && data_sum != 0))
        batch.data_good = segment_checksum(cursor.bytes + cursor.at, length) == data_sum;
    return batch;
}

/* An interrupted write leaves the zeros that were there: at the end of the batch, or in a whole sector of it. */
static bool segment_has_hole(const struct buf *file, size_t from, size_t to)
{
    for (size_t at = (from / SECTOR + 1) * SECTOR; at + SECTOR <= to; at += SECTOR)
        if (segment_is_zero(file, at, at + SECTOR))
            return true;
    return segment_is_zero(file, to - WORD, to);
}

/* The batch at this place is bad, and is not followed by zeros alone. */
static enum segment_state segment_judge_rest(const struct buf *file, size_t at)
{
    struct batch bad = segment_read_batch(file, at, true);

    if (bad.cut || bad.data_good || (bad.header_good && !segment_has_hole(file, at, bad.end)))
        return SEGMENT_DAMAGED;
    for (size_t next = at + WORD; next < file->length; next += WORD)
        if (segment_read_batch(file, next, false).data_good)
            return SEGMENT_DAMAGED;
    return SEGMENT_TORN;
}

/* libraft itself refuses a file that it cannot read. */
static enum segment_state segment_judge(const char *path, size_t *ret_at)
{
    AUTO(buf) file = { .max = SEGMENT_BYTES_MAX };

    if (file_read(path, &file, NULL) < 0 || file.length <= WORD || segment_is_zero(&file, WORD, file.length))
        return SEGMENT_UNUSED;
    for (*ret_at = WORD; !segment_is_zero(&file, *ret_at, file.length);) {
        struct batch batch = segment_read_batch(&file, *ret_at, false);
        if (!batch.data_good)
            return segment_judge_rest(&file, *ret_at);
        *ret_at = batch.end;
    }
    return SEGMENT_WHOLE;
}

int segment_read_entries(const char *path, void (*each)(void *ctx, unsigned type, struct cursor entry), void *ctx,
                         struct err *err)
{
    AUTO(buf) file = { .max = SEGMENT_BYTES_MAX };
    int failed = file_read(path, &file, err);

    for (size_t at = WORD; !failed && at < file.length;) {
        const struct batch batch = segment_read_batch(&file, at, false);
        if (!batch.data_good)
            break;
        struct cursor header = cursor_of(file.bytes + at + WORD, batch.end - at - WORD);
        const uint64_t count = cursor_u64(&header);
        for (at += WORD + WORD + count * ENTRY_HEADER; header.at < WORD + count * ENTRY_HEADER;) {
            (void)cursor_u64(&header);
            const unsigned type = cursor_u32(&header) & UINT8_MAX;
            const uint32_t length = cursor_u32(&header);
            each(ctx, type, cursor_of(file.bytes + at, length));
            at += length;
        }
    }
    return failed;
}

int open_segments_check(const char *directory, struct err *err)
{
    static const char prefix[] = "open-";
    uint64_t last = 0;         /* of those that were written to */
    uint64_t bad = UINT64_MAX; /* the first one */
    bool damaged = false;
    size_t bad_at = 0;

    for (AUTO(folder) files = folder_of(directory); folder_next(&files);) {
        size_t at = 0;
        if (strncmp(files.name, prefix, strlen(prefix)) != 0)
            continue;
        uint64_t number = strtoull(files.name + strlen(prefix), NULL, 10);
        enum segment_state state = segment_judge(files.path.text, &at);
        if (state != SEGMENT_UNUSED && number > last)
            last = number;
        if (state >= SEGMENT_TORN && number < bad) {
            bad = number;
            bad_at = at;
            damaged = state == SEGMENT_DAMAGED;
        }
    }
    if (!damaged && bad >= last)
        return 0;
    return consensus_set_lost(err, directory, "the raft log in '%s' is damaged (open-%" PRIu64 ", from byte %zu on)",
                              directory, bad, bad_at);
}
