/* restore_filter.c - see restore_filter.h. */
#include "pg/files/restore_filter.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/file.h"
#include "base/memory.h"
#include "base/shell.h"
#include "base/text.h"
#include "pg/connections/child.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_text.h"
#include "pg/files/wal.h"
#include "pg/files/wal_pages.h"

#define RECORD_ALIGNMENT 8
#define WRAPPER_BEGIN "worker="
/*
 * Without the worker, a member gets no WAL. The exit status is then 1, because 127 would shut the server down, for
 * example during a reinstallation. Data that has left its cluster runs the plain command instead: the wrapper gets into
 * backups with postgresql.auto.conf, and a recovery would take its failure for the end of the archive.
 */
#define WRAPPER_CALL                                                                                                   \
    "; get() { test -x \"$worker\" && exec \"$worker\" \"$@\"; "                                                       \
    "! grep -qs ^raftmgr.written " SETTINGS_FILE " && exec sh -c \"$4\"; }; get " RESTORE_FILTER_OPTION " %f \"%p\" '"
#define QUOTED_QUOTE "'\\''"

/* --- the command --- */

bool restore_filter_is_wrapped(const char *command)
{
    return strncmp(command, WRAPPER_BEGIN, strlen(WRAPPER_BEGIN)) == 0 && strstr(command, WRAPPER_CALL) &&
           command[strlen(command) - 1] == '\'';
}

bool restore_filter_unwrap(const char *command, char *ret, size_t size)
{
    const bool wrapped = restore_filter_is_wrapped(command);
    const char *at = wrapped ? strstr(command, WRAPPER_CALL) + strlen(WRAPPER_CALL) : command;
    const char *end = command + strlen(command) - wrapped;
    size_t used = 0;

    while (at < end && used + 1 < size) {
        ret[used++] = *at;
        at += wrapped && strncmp(at, QUOTED_QUOTE, strlen(QUOTED_QUOTE)) == 0 ? strlen(QUOTED_QUOTE) : 1;
    }
    ret[at < end ? 0 : used] = '\0';
    return at >= end;
}

static void restore_filter_put_wrapped(const char *plain, struct buf *ret)
{
    buf_add(ret, WRAPPER_BEGIN);
    buf_add(ret, shell_word(child_worker_path().text).text);
    buf_add(ret, WRAPPER_CALL);
    for (const char *at = plain; *at; at++)
        buf_add(ret, *at == '\'' ? QUOTED_QUOTE : (char[]){ *at, '\0' });
    buf_add(ret, "'");
}

void restore_filter_wrap(const char *command, struct buf *ret)
{
    char *plain = memory_new(strlen(command) + 1);

    (void)restore_filter_unwrap(command, plain, strlen(command) + 1);
    ret->length = 0;
    if (plain[0])
        restore_filter_put_wrapped(plain, ret);
    free(plain);
}

static void restore_filter_take_setting(void *ctx, const char *file, const char *name, const char *value)
{
    if (strcmp(name, "restore_command") == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0)
        restore_filter_wrap(value, ctx);
}

void restore_filter_command(const struct pg_config *config, struct buf *ret)
{
    if (config->restore_command[0])
        restore_filter_wrap(config->restore_command, ret);
    else
        named_paths_each_setting(config, restore_filter_take_setting, ret);
    buf_put_u8(ret, 0);
}

/* --- the comparison --- */

/* Reads the records of one segment file in order. */
struct segment_reader {
    int fd;
    uint64_t begin, size; /* the position of the segment in the WAL, and its length */
    uint64_t offset;      /* of the next byte in the file */
    uint8_t page[PAGE_BYTES];
    bool partial; /* the file may end within a page */
};

enum read_result {
    READ_DONE,
    READ_INVALID,
    READ_SEGMENT_ENDS, /* the record continues in the next segment, so its checksum cannot be verified here */
    READ_ABANDONED,    /* the primary crashed within the record, and began a new one on this page */
};

static enum read_result reader_open_page(struct segment_reader *reader)
{
    if (reader->offset >= reader->size)
        return READ_SEGMENT_ENDS;
    if (pread(reader->fd, reader->page, PAGE_BYTES, (off_t)reader->offset) <
            (reader->partial ? PAGE_HEADER_BYTES : PAGE_BYTES) ||
        !page_is_at(reader->page, reader->begin + reader->offset))
        return READ_INVALID;
    reader->offset += reader->offset == 0 ? PAGE_HEADER_FIRST_BYTES : PAGE_HEADER_BYTES;
    return READ_DONE;
}

/* Reads the next bytes of a record. They are copied to `ret_bytes` and added to `checksum`, unless these are NULL. */
static enum read_result reader_take(struct segment_reader *reader, uint64_t length, uint8_t *ret_bytes,
                                    uint32_t *checksum)
{
    for (uint64_t done = 0; done < length;) {
        if (reader->offset % PAGE_BYTES == 0) {
            enum read_result result = reader_open_page(reader);
            if (result != READ_DONE)
                return result;
            if (u32_at(reader->page, PAGE_CONTINUED) == 0)
                return READ_ABANDONED;
        }
        size_t at = reader->offset % PAGE_BYTES;
        size_t part = length - done < PAGE_BYTES - at ? length - done : PAGE_BYTES - at;
        if (ret_bytes)
            memcpy(ret_bytes + done, reader->page + at, part);
        if (checksum)
            *checksum = crc_add(*checksum, reader->page + at, part);
        done += part;
        reader->offset += part;
    }
    return READ_DONE;
}

static uint64_t reader_align(uint64_t offset)
{
    return (offset + RECORD_ALIGNMENT - 1) / RECORD_ALIGNMENT * RECORD_ALIGNMENT;
}

/*
 * Reads one record, and verifies its checksum if it ends after the offset `verify_from`. *previous is the position of
 * the record before it, or 0 if that is not known. This link exposes the old records in a recycled segment.
 */
static enum read_result reader_take_record(struct segment_reader *reader, uint64_t verify_from, uint64_t *previous)
{
    uint8_t header[RECORD_HEADER_BYTES] = { 0 };
    uint32_t checksum = 0;

    if (reader->offset % PAGE_BYTES == 0 && reader_open_page(reader) != READ_DONE)
        return READ_INVALID;
    const uint64_t start = reader->offset;
    const uint32_t length = u32_at(reader->page, start % PAGE_BYTES);
    if (length < RECORD_HEADER_BYTES || length > RECORD_BYTES_MAX)
        return READ_INVALID;
    enum read_result result = reader_take(reader, sizeof header, header, NULL);
    if (result != READ_DONE)
        return result;
    if (*previous != 0 && u64_at(header, RECORD_PREVIOUS) != *previous)
        return READ_INVALID;
    const bool verifies = reader_align(wal_record_end(start, length, reader->size)) > verify_from;
    result = reader_take(reader, length - sizeof header, NULL, verifies ? &checksum : NULL);
    if (result != READ_DONE)
        return result;
    *previous = reader->begin + start;
    return !verifies || crc_add(checksum, header, RECORD_CHECKSUM) == u32_at(header, RECORD_CHECKSUM) ? READ_DONE
                                                                                                      : READ_INVALID;
}

/* Returns whether the byte at this offset belongs to a valid record. Of a record that crosses the border of the
 * segment, only the page headers are checked. */
static bool restore_filter_has_wal_at(int fd, struct lsn begin, uint64_t size, uint64_t offset, bool partial)
{
    struct segment_reader reader = { .fd = fd, .begin = begin.at, .size = size, .partial = partial };
    uint64_t previous = 0;

    if (reader_open_page(&reader) != READ_DONE)
        return false;
    enum read_result result = reader_take(&reader, u32_at(reader.page, PAGE_CONTINUED), NULL, NULL);
    while (result == READ_ABANDONED || (result == READ_DONE && reader_align(reader.offset) <= offset)) {
        reader.offset = reader_align(reader.offset);
        result = reader_take_record(&reader, offset, &previous);
    }
    return result != READ_INVALID;
}

/* Returns the number of bytes at the beginning of two files that are equal, or -1 after a read error. */
static int64_t restore_filter_count_equal(int left, int right)
{
    uint8_t pages[2][PAGE_BYTES];

    for (int64_t offset = 0;; offset += PAGE_BYTES) {
        ssize_t length = pread(left, pages[0], PAGE_BYTES, offset);
        ssize_t other = pread(right, pages[1], PAGE_BYTES, offset);
        length = other < length ? other : length;
        if (length < 0)
            return -1;
        if (length == PAGE_BYTES && memcmp(pages[0], pages[1], PAGE_BYTES) == 0)
            continue;
        ssize_t equal = 0;
        while (equal < length && pages[0][equal] == pages[1][equal])
            equal++;
        return offset + equal;
    }
}

static bool restore_filter_compare(const char *name, const char *path, const char *copy, bool must_repair)
{
    struct lsn begin;

    AUTO_FD own = open(path, O_RDONLY | O_CLOEXEC);
    if (own < 0)
        return errno == ENOENT;
    AUTO_FD fetched = open(copy, O_RDONLY | O_CLOEXEC);
    const int64_t equal = fetched < 0 ? -1 : restore_filter_count_equal(own, fetched);
    const int64_t own_size = file_size(path);
    const int64_t size = file_size(copy);
    if (equal < 0 || size < own_size)
        return false;
    if (equal == size || !wal_file_position(name, (uint64_t)size, &begin))
        return equal == own_size && !must_repair;
    return !restore_filter_has_wal_at(own, begin, (uint64_t)size, (uint64_t)equal, false) &&
           restore_filter_has_wal_at(fetched, begin, (uint64_t)size, (uint64_t)equal, false);
}

bool restore_filter_accepts(const char *name, const char *copy)
{
    return restore_filter_compare(name, path_beside(copy, name).text, copy, false);
}

bool restore_filter_repairs(const char *name, const char *path, const char *copy)
{
    return restore_filter_compare(name, path, copy, true);
}

bool restore_filter_was_overwritten(const char *path, const char *copy)
{
    AUTO_FD own = open(path, O_RDONLY | O_CLOEXEC);
    AUTO_FD saved = open(copy, O_RDONLY | O_CLOEXEC);
    const int64_t equal = own < 0 || saved < 0 ? -1 : restore_filter_count_equal(own, saved);
    const int64_t size = file_size(path);
    struct lsn begin;

    return equal >= 0 && equal < file_size(copy) && size > file_size(copy) &&
           wal_file_position(path_name(path), (uint64_t)size, &begin) &&
           restore_filter_has_wal_at(saved, begin, (uint64_t)size, (uint64_t)equal, true);
}
