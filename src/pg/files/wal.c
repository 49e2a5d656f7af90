/* wal.c - segment files, and the records in them. See wal.h. */
#include "pg/files/wal.h"

#include "base/file.h"
#include "pg/files/formats.h"

#define SEGMENT_BYTES_MIN 1048576

int wal_segment_bytes(const char *data_directory, uint64_t *ret, struct err *err)
{
    AUTO(folder) files = folder_of(path_of("%s/pg_wal", data_directory).text);

    while (folder_next(&files)) {
        int64_t size = wal_file_is_segment(files.name) ? file_size(files.path.text) : 0;
        if (size >= SEGMENT_BYTES_MIN && (size & (size - 1)) == 0) {
            *ret = (uint64_t)size;
            return 0;
        }
    }
    return files.error ? folder_end(&files, 0, err)
                       : err_set(err, ERR_NOT_FOUND, "there is no WAL segment in '%s/pg_wal'", data_directory);
}

struct path wal_path(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes)
{
    return path_of("%s/pg_wal/%s", data_directory, wal_file_name(timeline, at, segment_bytes).text);
}

bool wal_exists(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes)
{
    return file_exists(wal_path(data_directory, timeline, at, segment_bytes).text);
}

bool wal_is_written(const char *data_directory, const char *name, uint64_t segment_bytes)
{
    const struct path path = path_of("%s/pg_wal/%s", data_directory, name);
    struct lsn named;
    uint64_t address;

    return !wal_file_is_segment(name) || !wal_file_position(name, segment_bytes, &named) ||
           file_read_at(path.text, PAGE_ADDRESS, &address, sizeof address, NULL) < 0 || address == named.at;
}

uint64_t wal_record_end(uint64_t at, uint64_t length, uint64_t segment_bytes)
{
    while (length > 0) {
        if (at % PAGE_BYTES == 0)
            at += at % segment_bytes == 0 ? PAGE_HEADER_FIRST_BYTES : PAGE_HEADER_BYTES;
        uint64_t room = PAGE_BYTES - at % PAGE_BYTES;
        uint64_t take = length < room ? length : room;
        at += take;
        length -= take;
    }
    return at;
}

/* The first bytes of the record at `at`. Records are aligned, so a page's header may lie after each eight of them. */
static int wal_read_record(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes,
                           uint8_t *bytes, size_t length, struct err *err)
{
    int failed = 0;

    for (size_t done = 0; done < length && !failed; done += 8) {
        const struct lsn from = { wal_record_end(at.at, done + 1, segment_bytes) - 1 };
        failed = file_read_at(wal_path(data_directory, timeline, from, segment_bytes).text, from.at % segment_bytes,
                              bytes + done, length - done < 8 ? length - done : 8, err);
    }
    return failed;
}

static bool wal_record_is(const uint8_t *header, uint8_t info)
{
    return header[RECORD_MANAGER] == MANAGER_XLOG && (header[RECORD_INFO] & INFO_MASK) == info;
}

uint64_t wal_read_stamp(const char *data_directory, struct timeline timeline, struct lsn at, struct lsn end,
                        uint64_t segment_bytes)
{
    uint8_t header[RECORD_HEADER_BYTES];

    if (wal_record_end(at.at, sizeof header, segment_bytes) > end.at ||
        wal_read_record(data_directory, timeline, at, segment_bytes, header, sizeof header, NULL) < 0)
        return 0;
    bool begins = wal_record_is(header, INFO_SHUTDOWN) || wal_record_is(header, INFO_END_OF_RECOVERY) ||
                  wal_record_is(header, INFO_OVERWRITE);
    return begins ? u32_at(header, RECORD_CHECKSUM) : 0;
}

struct lsn wal_read_redo(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes)
{
    uint8_t record[RECORD_REDO + sizeof(uint64_t)];

    if (wal_read_record(data_directory, timeline, at, segment_bytes, record, sizeof record, NULL) < 0)
        return (struct lsn){ 0 };
    uint64_t redo = u64_at(record, RECORD_REDO);
    return (struct lsn){ redo <= at.at ? redo : 0 };
}

int wal_read_record_end(const char *data_directory, struct timeline timeline, struct lsn at, uint64_t segment_bytes,
                        struct lsn *ret_end, struct err *err)
{
    uint8_t header[RECORD_HEADER_BYTES];
    int failed = wal_read_record(data_directory, timeline, at, segment_bytes, header, sizeof(uint32_t), err);

    if (failed)
        return failed;
    uint32_t length = u32_at(header, 0);
    if (length < RECORD_HEADER_BYTES || length > RECORD_BYTES_MAX)
        return err_set(err, ERR_CORRUPT, "there is no WAL record at " LSN_FORMAT, LSN_PARTS(at));
    ret_end->at = wal_record_end(at.at, (length + 7) & ~UINT64_C(7), segment_bytes);
    /* The record of pg_switch_wal() fills its segment up. */
    if (wal_read_record(data_directory, timeline, at, segment_bytes, header, sizeof header, NULL) == 0 &&
        wal_record_is(header, INFO_SWITCH))
        ret_end->at += (segment_bytes - ret_end->at % segment_bytes) % segment_bytes;
    return 0;
}

int control_end(const char *data_directory, const struct control *control, struct lsn *ret_end, struct err *err)
{
    uint64_t segment_bytes = 1;
    int failed = wal_segment_bytes(data_directory, &segment_bytes, err);

    return failed ? failed
                  : wal_read_record_end(data_directory, control->timeline, control->checkpoint, segment_bytes, ret_end,
                                        err);
}
