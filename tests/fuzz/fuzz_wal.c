/*
 * fuzz_wal.c - a restore reads each segment of the archive to its end, and changes no byte of a damaged one.
 *
 * An input has no record with the right checksum. Its first byte says where in a small segment it lies, so that records
 * cross the ends of pages and of the segment.
 */
#include "fuzz.h"

#include "worker/restore/recovery.h"

#include <sys/mman.h>
#include <unistd.h>

#define PAGE_BYTES 8192
#define SEGMENT_BYTES (4 * PAGE_BYTES)
#define FIRST_RECORD_AT 40

static void add_record(struct buf *to, uint8_t manager, uint8_t info, const char *data, uint8_t length)
{
    const uint8_t header[26] = {
        [0] = (uint8_t)(26 + length), [16] = info, [17] = manager, [24] = 0xFF, [25] = length
    };

    buf_put(to, header, sizeof header);
    buf_put(to, data, length);
    while (to->length % 8 != 0)
        buf_put_u8(to, 0);
}

static void make_seeds(void)
{
    AUTO(buf) records = { .max = FUZZ_BYTES_MAX };

    add_record(&records, 8, 0, "a lock..", 8);
    add_record(&records, 5, 0, "oid./a/tablespace", 18);
    add_record(&records, 1, 0, "a commit", 8);
    for (unsigned place = 0; place < 64; place++)
        fuzz_seed_for(place, records.bytes, records.length);
}

static void run(const uint8_t *bytes, size_t length)
{
    static struct restore restore = { .copy.wish.target_kind = TARGET_TIME };
    static uint8_t segment[SEGMENT_BYTES];
    static uint8_t after[SEGMENT_BYTES];
    struct err err;

    if (length == 0)
        return;
    size_t page = bytes[0] % 4 + 1U;
    size_t at = bytes[0] < 4 ? FIRST_RECORD_AT : page * PAGE_BYTES - (size_t)bytes[0] / 4 * 8;
    memset(segment, 0, sizeof segment);
    memcpy(segment + at, bytes + 1, length - 1 < sizeof segment - at ? length - 1 : sizeof segment - at);
    /* The end of an earlier segment's record fills all that lies before the input. */
    for (uint64_t address = 0; address < sizeof segment; address += PAGE_BYTES) {
        uint32_t rest = (uint32_t)(at - FIRST_RECORD_AT - at / PAGE_BYTES * 24);
        memcpy(segment + address + 8, &address, sizeof address);
        if (address < at)
            memcpy(segment + address + 16, &rest, sizeof rest);
    }
    int fd = memfd_create("segment", 0);
    assert(fd >= 0 && write(fd, segment, sizeof segment) == sizeof segment);
    int failed = screen_segment(&restore, "000000010000000000000000", path_of("/proc/self/fd/%d", fd).text, &err);
    assert(failed == 0 || failed == -ERR_REFUSED);
    assert(pread(fd, after, sizeof after, 0) == sizeof after && memcmp(segment, after, sizeof after) == 0);
    (void)close(fd);
}

const struct fuzz_target target_wal = { make_seeds, run };
